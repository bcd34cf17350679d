// Command apilint fails if the module has an importable package or an exported name that no release had, unless
// an allow-list gives the reason. Run it in the module root. With -list, it prints the current API in the format
// of deploy/tools/api/released.txt.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
)

const (
	releasedFile = "deploy/tools/api/released.txt"
	allowedDir   = "deploy/tools/api/allowed"
)

func main() {
	list := flag.Bool("list", false, "print the current API instead of checking it")
	flag.Parse()
	if err := run(os.DirFS("."), *list, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(module fs.FS, list bool, out io.Writer) error {
	current, err := readAPI(module)
	if err != nil {
		return err
	}
	if !list {
		return check(module, current)
	}
	for _, dir := range slices.Sorted(maps.Keys(current)) {
		line := append([]string{dir}, slices.Sorted(maps.Keys(current[dir]))...)
		if _, err := fmt.Fprintln(out, strings.Join(line, " ")); err != nil {
			return err
		}
	}
	return nil
}

// check reports every addition that has no allow-list entry, and every entry that is malformed or unused.
func check(module fs.FS, current api) error {
	added, err := additions(module, current)
	if err != nil {
		return err
	}
	allowed, problems := readAllowed(module)
	for _, name := range slices.Sorted(maps.Keys(allowed)) {
		if _, ok := added[name]; !ok {
			problems = append(problems, fmt.Errorf("%s: %s is not a new package or exported name; delete it", allowed[name], name))
		}
	}
	maps.DeleteFunc(added, func(name, _ string) bool { return allowed[name] != "" })
	for _, name := range slices.Sorted(maps.Keys(added)) {
		problems = append(problems, errors.New(added[name]))
	}
	if len(added) > 0 {
		problems = append(problems, fmt.Errorf("a release freezes these permanently: unexport them, move them under an internal directory, "+
			"or add a line \"NAME: reason\" to a .txt file in %s", allowedDir))
	}
	return errors.Join(problems...)
}

// additions returns a message for each package and name that releasedFile lacks.
func additions(module fs.FS, current api) (map[string]string, error) {
	data, err := fs.ReadFile(module, releasedFile)
	if err != nil {
		return nil, fmt.Errorf("read the released API: %w", err)
	}
	released := map[string][]string{}
	for line := range strings.Lines(string(data)) {
		if fields := strings.Fields(line); len(fields) > 0 {
			released[fields[0]] = fields[1:]
		}
	}
	added := map[string]string{}
	for dir, names := range current {
		old, ok := released[dir]
		if !ok {
			added[dir] = "new importable package " + dir
		}
		for name, position := range names {
			if !slices.Contains(old, name) {
				added[dir+"."+name] = fmt.Sprintf("%s: new exported name %s.%s", position, dir, name)
			}
		}
	}
	return added, nil
}

// readAllowed returns the position of each name in the allow-list, whose lines have the form "NAME...: reason".
func readAllowed(module fs.FS) (allowed map[string]string, problems []error) {
	files, err := fs.Glob(module, path.Join(allowedDir, "*.txt"))
	if err != nil {
		return nil, []error{err}
	}
	allowed = map[string]string{}
	for _, file := range files {
		data, err := fs.ReadFile(module, file)
		if err != nil {
			return nil, []error{err}
		}
		for i, line := range strings.Split(string(data), "\n") {
			line = strings.TrimSpace(line)
			if line == "" || strings.HasPrefix(line, "#") {
				continue
			}
			position := fmt.Sprintf("%s:%d", file, i+1)
			names, reason, _ := strings.Cut(line, ":")
			if names == "" || reason == "" {
				problems = append(problems, fmt.Errorf("%s: want \"NAME: reason\", got %q", position, line))
				continue
			}
			for name := range strings.FieldsSeq(strings.ReplaceAll(names, ",", " ")) {
				allowed[name] = position
			}
		}
	}
	return allowed, problems
}
