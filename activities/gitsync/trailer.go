package gitsync

import (
	"regexp"
	"slices"
	"strings"

	"example.com/fairlead/internal/addons/checkout"
)

// The intent type says whether a commit that removes an add-on also asks to uninstall its objects. A commit asks
// for that with the uninstall trailer (checkout.UninstallTrailer), a git trailer that names the add-on.
type intent int

const (
	intentRetain intent = iota
	// intentUnclear means that a squashed message has the uninstall trailer, but also lists later commits that
	// may have withdrawn it.
	intentUnclear
	intentUninstall
)

// undoCommits is the number of commits needed to withdraw an uninstall trailer while still removing the add-on.
// One commit restores the add-on's file, and another deletes it again without the trailer.
const undoCommits = 2

var (
	// squashHeader matches the line that git merge --squash writes above each squashed commit's message. Git lists
	// the commits newest first, and indents their messages.
	squashHeader = regexp.MustCompile(`^commit [0-9a-f]{40}\b`)
	// squashBullet matches the bullet that GitHub, Gitea and Bitbucket write before each squashed commit's message.
	// They list the commits oldest first.
	squashBullet = regexp.MustCompile(`^\* `)
	trailerLine  = regexp.MustCompile(`^\s*([A-Za-z0-9]+(-[A-Za-z0-9]+)+: |-+$|\(cherry picked from )`)
	quotedTitle  = regexp.MustCompile(`(Revert|Reapply) "`)
	revertLine   = regexp.MustCompile(`^\s*(Revert|Reapply) "`)
)

// intentOf returns the intent of a commit message for the named add-on. It accepts the uninstall trailer on any
// line, because squash merges move and indent it. It also accepts checkout.UninstallMark in the subject.
func intentOf(message, name string) intent {
	lines, found := strings.Split(strings.ReplaceAll(message, "\r\n", "\n"), "\n"), intentRetain
	for i, line := range lines {
		key, names, _ := strings.Cut(strings.TrimSpace(line), ":")
		if !strings.EqualFold(key, checkout.UninstallTrailer) || !slices.Contains(strings.Fields(strings.ReplaceAll(names, ",", " ")), name) {
			continue
		}
		if !mayBeWithdrawn(lines, i) {
			return intentUninstall
		}
		found = intentUnclear
	}

	// A squash may retain only the title of a pull request. A revert quotes a title without requesting anything.
	marked := strings.Contains(lines[0], checkout.UninstallMark(name)) && !quotedTitle.MatchString(lines[0])
	if marked && found == intentRetain {
		return intentUninstall
	}

	return found
}

// mayBeWithdrawn reports whether a squashed message lists at least undoCommits commits that are newer than the
// commit with the uninstall trailer. The trailer is at lines[trailer].
func mayBeWithdrawn(lines []string, trailer int) bool {
	above, below := lines[:trailer], lines[trailer+1:]
	switch {
	case count(lines, squashHeader) > 0:
		indented := strings.HasPrefix(lines[trailer], " ") // an unindented trailer was added by the author of the squash
		return indented && count(above, squashHeader)-1 >= undoCommits
	case count(above, squashBullet) > 0:
		return count(below, squashBullet) >= undoCommits
	}
	// No squashHeader or squashBullet precedes the trailer. The message may still be a squash of several
	// messages, newest or oldest first, so look for other signs of later commits.
	return count(below, squashBullet) >= undoCommits || paragraphs(lines[trailer:]) >= undoCommits || count(lines[1:], revertLine) > 0
}

func count(lines []string, pattern *regexp.Regexp) (n int) {
	for _, line := range lines {
		if pattern.MatchString(line) {
			n++
		}
	}
	return n
}

// paragraphs counts the paragraphs after the first, excluding blocks of trailers.
func paragraphs(lines []string) (n int) {
	for i := 1; i < len(lines); i++ {
		if strings.TrimSpace(lines[i-1]) == "" && strings.TrimSpace(lines[i]) != "" && !trailerLine.MatchString(lines[i]) {
			n++
		}
	}
	return n
}
