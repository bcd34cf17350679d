// Command linklint checks the links between the Markdown files of the working directory, and the pages of the manual
// that code, the chart and alerts name. It does not follow links to other sites.
package main

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	fenced   = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan = regexp.MustCompile("`[^`\n]*`")
	link     = regexp.MustCompile(`\]\(([^):\s]+)\)`)
	// mention matches the path of a page from the top of the repository, unless it is part of a URL.
	mention     = regexp.MustCompile(`(?:^|[^\w/.-]|\.\./)(docs/[\w/-]+\.md(?:#[\w-]+)?)`)
	heading     = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	punctuation = regexp.MustCompile(`\]\([^)]*\)|[^\pL\pN _-]`)

	skippedDirs = []string{".git", ".bin", ".fairlead", "dist", "testdata"}
	textFiles   = []string{".md", ".go", ".yaml", ".json", ".html", ".tpl", ".txt", ".sh"}
)

func main() {
	broken, err := check(os.DirFS("."))
	if err != nil {
		broken = append(broken, err.Error())
	}
	if len(broken) > 0 {
		fmt.Fprintln(os.Stderr, strings.Join(broken, "\n"))
		os.Exit(1)
	}
}

// check returns a line for each broken link.
func check(files fs.FS) (broken []string, err error) {
	err = fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains(skippedDirs, d.Name()):
			return fs.SkipDir
		case !d.Type().IsRegular() || !slices.Contains(textFiles, path.Ext(name)) || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		text, err := fs.ReadFile(files, name)
		for _, target := range targets(name, string(text)) {
			if problem := resolve(files, target); problem != "" {
				broken = append(broken, fmt.Sprintf("%s: %s: %s", name, target, problem))
			}
		}
		return err
	})
	return broken, err
}

// targets returns what a file refers to, as paths from the top of the repository.
func targets(name, text string) (all []string) {
	for _, m := range mention.FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	if path.Ext(name) == ".md" {
		prose := codeSpan.ReplaceAllString(fenced.ReplaceAllString(text, ""), "")
		for _, m := range link.FindAllStringSubmatch(prose, -1) {
			if strings.HasPrefix(m[1], "#") {
				all = append(all, name+m[1])
			} else {
				all = append(all, path.Join(path.Dir(name), m[1]))
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// resolve returns what is wrong with a target, or "".
func resolve(files fs.FS, target string) string {
	name, anchor, _ := strings.Cut(target, "#")
	if _, err := fs.Stat(files, name); err != nil {
		return "no such file"
	}
	if anchor == "" {
		return ""
	}
	text, err := fs.ReadFile(files, name)
	if err != nil {
		return err.Error()
	}
	if !slices.Contains(anchors(string(text)), anchor) {
		return "no such heading"
	}
	return ""
}

// anchors returns the anchors that GitHub gives the headings of a page.
func anchors(text string) (all []string) {
	seen := map[string]int{}
	for _, m := range heading.FindAllStringSubmatch(fenced.ReplaceAllString(text, ""), -1) {
		slug := strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")
		anchor := slug
		if n := seen[slug]; n > 0 {
			anchor = fmt.Sprintf("%s-%d", slug, n)
		}
		seen[slug]++
		all = append(all, anchor)
	}
	return all
}
