package proposals

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"

	"example.com/fairlead/internal/addons/checker"
)

const (
	// maxDescription is GitHub's limit in characters, less the frame of a report. It is applied to bytes, which is stricter.
	maxDescription = 65_000
	// minReport is the space that a report takes however long the rest of the description is.
	minReport = 6_000

	keptNote = "\n\n---\nFairlead does not update the text below, so a report in it may be out of date.\n\n"
)

// reportStart matches the comment that begins a report. The report ends with a comment that repeats its checksum, so its
// own text cannot end it, and a change by a person shows.
var reportStart = regexp.MustCompile(`<!-- fairlead report [0-9a-f]{16} ([0-9a-f]{16}) -->`)

// report is Fairlead's part of a pull request's description. The rest belongs to people.
type report struct {
	*checker.Description

	// basis names the cluster and the commits. id changes with the content, but not with a commit to other add-ons.
	basis, id string
	// command prints the whole diff.
	command string
}

// isIn reports whether a description is up to date.
func (r report) isIn(description string) bool {
	first := reportStart.FindString(description)
	return strings.Contains(first, " "+r.id+" ")
}

// placeIn returns a description in which r replaces the previous report. If a person has changed or removed that one,
// r precedes their text instead.
func (r report) placeIn(description string) string {
	before, after, found := cutReport(description)
	if !found && strings.TrimSpace(description) != "" {
		after = keptNote + description
	}

	content := "\n" + r.Markdown(r.basis, r.command, max(maxDescription-len(before)-len(after), minReport)) + "\n"
	sum := checksum(content)

	return before + "<!-- fairlead report " + r.id + " " + sum + " -->" + content + reportEnd(sum) + after
}

// cutReport returns the text around the first report of a description, if that is as Fairlead wrote it.
func cutReport(description string) (before, after string, found bool) {
	m := reportStart.FindStringSubmatchIndex(description)
	if m == nil {
		return "", "", false
	}

	sum := description[m[2]:m[3]]

	// A browser converts the line ends when a person saves the description.
	content, after, _ := strings.Cut(description[m[1]:], reportEnd(sum))
	if checksum(strings.ReplaceAll(content, "\r\n", "\n")) != sum {
		return "", "", false
	}

	return description[:m[0]], after, true
}

func reportEnd(sum string) string { return "<!-- end of fairlead report " + sum + " -->" }

func checksum(text string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text))) }
