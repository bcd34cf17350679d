package sops

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// ruleNames are the metadata fields that say which values are encrypted. A file has at most one.
var ruleNames = []string{
	"encrypted_suffix", "encrypted_regex", "encrypted_comment_regex", "unencrypted_suffix", "unencrypted_regex", "unencrypted_comment_regex",
}

// rule says which values of a file are encrypted. A value's own form cannot say that: with mac_only_encrypted, the
// MAC would then skip plaintext that was added among the encrypted values.
type rule struct {
	name    string
	pattern *regexp.Regexp
}

// position locates a value in a file.
type position struct {
	// path holds the keys that lead to the value. As in sops, it has no list indexes.
	path []string
	// comments holds the comment lines that precede the value or one of its parents, each with its "#".
	comments string
}

func (p position) String() string { return strings.Join(p.path, ".") }

func (m metadata) rule() (rule, error) {
	names := slices.DeleteFunc(slices.Clone(ruleNames), func(name string) bool { return m[name] == "" })
	if len(names) == 0 {
		return rule{"unencrypted_suffix", regexp.MustCompile("_unencrypted$")}, nil
	}

	if len(names) > 1 {
		return rule{}, fmt.Errorf("its sops section has more than one rule: %s", strings.Join(names, ", "))
	}

	expression := m[names[0]]
	if strings.HasSuffix(names[0], "_suffix") {
		expression = regexp.QuoteMeta(expression) + "$"
	}

	pattern, err := regexp.Compile(expression)
	if err != nil {
		return rule{}, errors.New("its " + names[0] + " is not a valid regular expression")
	}

	return rule{names[0], pattern}, nil
}

func (r rule) encrypts(at position) bool {
	matches := slices.ContainsFunc(at.path, r.pattern.MatchString)

	if strings.HasSuffix(r.name, "_comment_regex") {
		matches = slices.ContainsFunc(strings.Split(at.comments, "\n"), func(line string) bool { return line != "" && r.pattern.MatchString(line[1:]) })
	}

	return matches == strings.HasPrefix(r.name, "encrypted_")
}
