package checkout

import (
	"errors"
	"io/fs"
	"path"
	"regexp"
	"strings"

	"example.com/fairlead/internal/addons/git"
)

// maxScanned is the size of the largest file that is examined for a misplaced definition.
const maxScanned = 1 << 20

var (
	dataFile   = regexp.MustCompile(`(?i)\.(ya?ml|json)`)
	objectLine = regexp.MustCompile(`(?m)^apiVersion:`)
	// requiredLines match the fields that every definition has. They work on the raw text, so they also match
	// in a file that does not parse.
	requiredLines = []*regexp.Regexp{nameLine, regexp.MustCompile(`(?m)^namespace:`), regexp.MustCompile(`(?m)^(helm|git|oci):`)}
)

// Unread is an add-on definition file that is in the repository, but that the GitSync does not read.
type Unread struct {
	Path, Name string
	// Reason explains why the file is not read, and how to fix that.
	Reason string
}

// Layout specifies where definitions are read from.
type Layout struct {
	Scope

	Folder    string
	Recursive bool
}

// A guess records whether a file looks like an add-on definition, judging only by its content.
type guess struct {
	// name is the add-on's name, if the file has one.
	name string
	// valid is true if the file parses as a definition. The field similar is true if the file fails to parse but
	// has most of a definition's required fields.
	valid, similar bool
}

// Contains reports whether a file is in the folder or below it.
func (l Layout) Contains(file string) bool {
	return l.Folder == "." || strings.HasPrefix(file, l.Folder+"/")
}

// Excludes returns the reason why the layout excludes a file, or "" if it does not. It checks only the path,
// not the content.
func (l Layout) Excludes(file string) string {
	below := strings.TrimPrefix(file, l.Folder+"/")
	switch ext := strings.ToLower(path.Ext(file)); {
	case !l.Contains(file):
		return "it is outside the folder " + l.Folder
	case strings.Contains("/"+below, "/."):
		return "names that start with a dot are ignored"
	case ext != ".yaml" && ext != ".yml":
		return "its name does not end in .yaml or .yml"
	case strings.Contains(below, "/") && !l.Recursive:
		return "it is in a subfolder; set recursive: true on the GitSync"
	}
	return ""
}

// Elsewhere searches the whole commit, not only the folder, for definitions that a sync skips because the layout
// excludes their path.
func (c *Checkout) Elsewhere() (found []Unread, err error) {
	err = c.walk(".", func(file string, e fs.DirEntry) error {
		reason := c.Excludes(file)
		if reason == "" {
			return nil
		}
		name, err := c.definedBy(file, e)
		if name != "" {
			found = append(found, Unread{file, name, reason})
		}
		return err
	})
	return found, err
}

// walk visits the files in and below a folder, except those of submodules.
func (c *Checkout) walk(folder string, visit func(file string, e fs.DirEntry) error) error {
	return fs.WalkDir(c.FS, folder, func(file string, e fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, git.ErrSubmodule) && file != folder, err == nil && e.IsDir() && e.Name() == ".git":
			return fs.SkipDir
		case err != nil || e.IsDir():
			return err
		}
		return visit(file, e)
	})
}

// definedBy returns the name of the add-on that a file defines, or "" for another kind of file, such as a
// manifest or a chart's values. A file that resembles a definition counts as one even if it is invalid. Such a file
// has two of name, namespace and a source, no apiVersion, and no "values" in its file name.
func (c *Checkout) definedBy(file string, e fs.DirEntry) (string, error) {
	g, err := c.cachedGuess(file, e)
	switch base := strings.ToLower(e.Name()); {
	case g.valid:
		return g.name, nil
	case !g.similar || !dataFile.MatchString(base) || strings.Contains(base, "values"):
		return "", err
	case g.name == "":
		return strings.TrimSuffix(e.Name(), path.Ext(e.Name())), nil
	}
	return g.name, nil
}

func (c *Checkout) cachedGuess(file string, e fs.DirEntry) (guess, error) {
	info, err := e.Info()
	if err != nil || !info.Mode().IsRegular() {
		return guess{}, err
	}
	id, inGit := info.Sys().(git.ObjectID)
	if cached, _ := c.guesses.Get(id); cached != nil {
		g, _ := cached.(guess)
		return g, nil
	}
	var g guess
	if info.Size() <= maxScanned {
		text, err := fs.ReadFile(c.FS, file)
		if err != nil {
			return g, err
		}
		g = guessFrom(text)
	}
	if inGit {
		c.guesses.Add(id, g)
	}
	return g, nil
}

func guessFrom(text []byte) (g guess) {
	if objectLine.Match(text) {
		return g
	}

	f := File{Text: text}
	f.parse(0)

	if f.Err == nil || f.NeedsCluster() && f.Template.Name != "" {
		return guess{name: f.Name, valid: true}
	}

	matches := 0
	for _, line := range requiredLines {
		if line.Match(text) {
			matches++
		}
	}
	if m := nameLine.FindSubmatch(text); m != nil {
		g.name = string(m[1])
	}
	g.similar = matches >= len(requiredLines)-1
	return g
}
