// Package mask redacts an add-on's secret values from messages and diffs.
package mask

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	// Masked replaces a secret.
	Masked = "<secret>"

	// minLongSecret is the length in bytes from which a secret is masked even inside a word.
	minLongSecret = 8
	// minLeafSecret is the length in bytes from which Leaf masks a secret.
	minLeafSecret = 4
	// maxEncodedSecret is the length in bytes above which a secret's encoded forms are not computed.
	maxEncodedSecret = 8 << 10
	// searchesPerLookup is roughly how many searches of a short text take as long as looking up the substrings that
	// start at one of its bytes.
	searchesPerLookup = 40
)

// Mask redacts a set of secrets. The zero value redacts nothing.
type Mask struct {
	secrets [][]byte
	long    *strings.Replacer
	short   []string // secrets that are masked only as whole words, longest first
	// names are the texts by which messages refer to the add-on's objects, such as "Secret shop/db", longest
	// first. To keep these texts readable, `long` and `short` are not applied inside them; only `private` is.
	names []string
	// private masks long secrets even inside an object's name, because a template may put a real secret there. It
	// skips a secret that is public anyway, such as a user name that equals the Helm release name. ForSet sets it.
	private *strings.Replacer
	public  map[string]bool
}

// New returns a Mask for secrets.
func New(secrets [][]byte) Mask {
	var pairs, short, long []string
	for _, secret := range secrets {
		if len(bytes.TrimSpace(secret)) >= minLongSecret {
			long = append(long, forms(secret)...)
		} else {
			short = append(short, shortForms(secret)...)
		}
	}
	slices.SortFunc(long, longestFirst)
	for _, form := range slices.Compact(long) {
		pairs = append(pairs, form, Masked)
	}
	slices.SortFunc(short, longestFirst)
	return Mask{secrets: slices.Clone(secrets), long: strings.NewReplacer(pairs...), short: slices.Compact(short)}
}

// Without returns a Mask that no longer redacts the given secrets.
func (m Mask) Without(secrets []string) Mask {
	if len(secrets) == 0 {
		return m
	}
	out := New(slices.DeleteFunc(slices.Clone(m.secrets), func(s []byte) bool { return slices.Contains(secrets, string(s)) }))
	out.names, out.public = m.names, m.public
	return out.withPrivate()
}

func longestFirst(a, b string) int {
	return cmp.Or(cmp.Compare(len(b), len(a)), cmp.Compare(a, b))
}

// Text redacts long secrets anywhere, even quoted or encoded, and short ones as whole words.
func (m Mask) Text(text string) string {
	return m.redact(text, func(string) bool { return true })
}

// redact masks long secrets, and the short ones that pass the filter.
func (m Mask) redact(text string, filter func(word string) bool) string {
	if m.private != nil {
		text = m.private.Replace(text)
	}
	return redactOutside(text, m.names, func(text string) string {
		text = m.replaceLong(text)
		for _, word := range m.shortIn(text) {
			if filter(word) {
				text = replaceWord(text, word)
			}
		}
		return text
	})
}

// shortIn returns the short secrets that may occur in text, longest first. With the thousands of secrets of a large
// SOPS file, searching each field for each of them would take quadratic time, so it looks up the text's substrings.
func (m Mask) shortIn(text string) (words []string) {
	if len(m.short) <= searchesPerLookup*len(text) {
		return m.short
	}

	for from := range len(text) {
		for to := from + 1; to <= min(len(text), from+len(m.short[0])); to++ {
			if _, found := slices.BinarySearchFunc(m.short, text[from:to], longestFirst); found {
				words = append(words, text[from:to])
			}
		}
	}

	slices.SortFunc(words, longestFirst)

	return slices.Compact(words)
}

func (m Mask) replaceLong(text string) string {
	if m.long == nil {
		return text
	}
	return m.long.Replace(text)
}

// Leaf is like Text, but for one field value of a Kubernetes object other than a Secret. To keep diffs readable,
// it does not mask secrets of up to 3 bytes, integers of up to 7 characters, or the words true, false, null and
// none.
func (m Mask) Leaf(text string) string {
	return m.redact(text, func(word string) bool { return len(word) >= minLeafSecret && !isCommonValue(word) })
}

func isCommonValue(word string) bool {
	_, err := strconv.Atoi(word)
	return err == nil || slices.Contains([]string{"true", "false", "null", "none"}, strings.ToLower(word))
}

// forms returns the literal, quoted, URL-encoded and base64 forms of a secret, and its lines that look like key
// material. A secret longer than maxEncodedSecret gets no quoted or encoded forms.
func forms(secret []byte) []string {
	if len(secret) > maxEncodedSecret {
		return append(lines(secret), string(secret))
	}
	out := lines(secret)
	for _, text := range []string{string(secret), strings.TrimSpace(string(secret))} {
		quoted := strconv.Quote(text)
		out = append(out, text, quoted[1:len(quoted)-1], url.QueryEscape(text), url.PathEscape(text))
		out = append(out, base64Forms([]byte(text))...)
	}
	return out
}

// lines returns the lines of secret that look like key material, as in PEM.
func lines(secret []byte) []string {
	var out []string
	for line := range strings.Lines(string(secret)) {
		if line = strings.TrimSpace(line); len(line) > 2*minLongSecret && !strings.ContainsRune(line, ' ') {
			out = append(out, line)
		}
	}
	return out
}

// base64Forms returns the texts by which secret can be recognized inside a longer base64 string. It encodes
// secret at each of the three byte alignments, and drops the characters that depend on adjacent bytes. It also
// returns the padded encodings of secret alone.
func base64Forms(secret []byte) []string {
	var out []string
	for before := range 3 {
		padded := append(make([]byte, before), secret...)
		for _, encoding := range []*base64.Encoding{base64.RawStdEncoding, base64.RawURLEncoding} {
			text := encoding.EncodeToString(padded)
			if len(padded)%3 != 0 {
				text = text[:len(text)-1]
			}
			if before > 0 {
				text = text[before+1:]
			}
			out = append(out, text)
		}
	}
	return append(out, base64.StdEncoding.EncodeToString(secret), base64.URLEncoding.EncodeToString(secret))
}

func shortForms(secret []byte) []string {
	text := strings.TrimSpace(string(secret))
	if text == "" {
		return nil
	}
	return []string{text, base64.StdEncoding.EncodeToString(secret)}
}

// replaceWord masks whole-word occurrences of word.
func replaceWord(text, word string) string {
	var out strings.Builder
	for from := 0; ; {
		at := strings.Index(text[from:], word)
		if at < 0 {
			out.WriteString(text[from:])
			return out.String()
		}
		at += from
		end := at + len(word)
		before, _ := utf8.DecodeLastRuneInString(text[:at])
		after, _ := utf8.DecodeRuneInString(text[end:])
		if partOfWord(before) || partOfWord(after) {
			_, size := utf8.DecodeRuneInString(text[at:])
			out.WriteString(text[from : at+size])
			from = at + size
			continue
		}
		out.WriteString(text[from:at])
		out.WriteString(Masked)
		from = end
	}
}

func partOfWord(r rune) bool {
	return r == '_' || r != utf8.RuneError && (unicode.IsLetter(r) || unicode.IsDigit(r))
}
