package mask

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

var (
	number  = regexp.MustCompile(`^-?\d+(\.\d+)?$`)
	yamlKey = regexp.MustCompile(`^\s*(- )?[\w./-]+:( |$)`)
	// switches are the words that YAML reads as a boolean or null. They select what is rendered, and have no
	// content to hide.
	switches = []string{"", "true", "false", "yes", "no", "on", "off", "null", "~"}
	// alphabets are the ranges within which a character is replaced, so that numbers and hex strings stay valid.
	alphabets = []string{"123456789", "abcdef", "ghijklmnopqrstuvwxyz", "ABCDEF", "GHIJKLMNOPQRSTUVWXYZ"}
)

// Alteration replaces secrets with other values, deterministically. A nil *Alteration changes nothing.
type Alteration struct {
	shift   int
	reshape bool
	sparing bool
	words   *PublicWords
}

// Alterations returns the alterations to render with. The first preserves length and punctuation, so that most
// charts still render. The second changes those too, which exposes values that depend only on them. Both report
// each secret that they alter to w.
func Alterations(w *PublicWords) []*Alteration {
	return []*Alteration{{shift: 1, words: w}, {shift: 2, reshape: true, words: w}}
}

// Sparing returns an alteration like a that leaves a secret unchanged if it is a public word, such as a value from
// the enum of a chart's schema. A render with it does not show what depends on those secrets.
func (a *Alteration) Sparing() *Alteration {
	sparing := *a
	sparing.sparing = true
	return &sparing
}

// Text alters one secret. A number remains a number, and base64 of text remains base64 of text.
func (a *Alteration) Text(secret string) string {
	if a == nil || slices.Contains(switches, strings.ToLower(strings.TrimSpace(secret))) {
		return secret
	}
	a.words.addSecret(secret)
	if a.sparing && a.words.public[secret] {
		return secret
	}
	if decoded, ok := decodedText(secret); ok {
		return base64.StdEncoding.EncodeToString([]byte(a.Text(decoded)))
	}
	// A secret with several lines may be a whole YAML file, whose keys must survive for it to have any effect.
	lines := strings.Split(secret, "\n")
	for i, line := range lines {
		key := ""
		if len(lines) > 1 {
			key = yamlKey.FindString(line)
		}
		lines[i] = key + a.line(line[len(key):])
	}
	return strings.Join(lines, "\n")
}

// Tree returns a copy of decoded Helm values with their strings and numbers altered.
func (a *Alteration) Tree(value any) any {
	switch v := value.(type) {
	case map[string]any:
		out := make(map[string]any, len(v))
		for key, child := range v {
			out[key] = a.Tree(child)
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i, child := range v {
			out[i] = a.Tree(child)
		}
		return out
	case string:
		return a.Text(v)
	case float64:
		return json.Number(a.Text(strconv.FormatFloat(v, 'f', -1, 64)))
	case int64, json.Number:
		return json.Number(a.Text(fmt.Sprint(v)))
	}
	return value
}

func decodedText(secret string) (string, bool) {
	decoded, err := base64.StdEncoding.Strict().DecodeString(secret)
	isBinary := func(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) && !unicode.IsSpace(r) }
	return string(decoded), err == nil && len(secret) >= 8 && !strings.ContainsFunc(string(decoded), isBinary)
}

func (a *Alteration) line(line string) string {
	if slices.Contains(switches, strings.TrimSpace(line)) {
		return line
	}
	keepsPunctuation := number.MatchString(line) || !a.reshape && word.MatchString(line)
	line = strings.Map(func(r rune) rune { return a.character(r, keepsPunctuation) }, line)
	if a.reshape {
		line += "7"
	}
	return line
}

func (a *Alteration) character(r rune, keepsPunctuation bool) rune {
	for _, alphabet := range alphabets {
		if i := strings.IndexRune(alphabet, r); i >= 0 {
			return rune(alphabet[(i+a.shift)%len(alphabet)])
		}
	}
	switch {
	case r == '0':
		return rune(alphabets[0][a.shift])
	case keepsPunctuation && r < utf8.RuneSelf:
		return r
	}
	return rune(alphabets[2][a.shift])
}
