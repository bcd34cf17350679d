package render

import (
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxSamples is the maximum number of samples, which are repeated renders of the same input. Comparing samples
// shows which characters of the output are random and which are fixed. With this many samples, the chance that a
// random digit is the same in all of them is one in a billion.
const MaxSamples = 10

var (
	base64Token = regexp.MustCompile(`[A-Za-z0-9+/]{6,}={0,2}`)
	largeNumber = regexp.MustCompile(`\d{7}|\de\+\d\d`)
	pemBlock    = regexp.MustCompile(`-----BEGIN ([A-Z ]+)-----[^-]*-----END [A-Z ]+-----`)
	word        = regexp.MustCompile(`[\pL\d]{3,}`)
	// hashPattern matches a hexadecimal or bcrypt hash.
	hashPattern = regexp.MustCompile(`\b[0-9a-f]{32,}\b|\$2[aby]\$`)
	// timestamp matches the usual output formats of the template function `now`. Timestamps need their own
	// pattern because their leading digits agree across samples, and so would be taken for fixed text.
	timestamp = regexp.MustCompile(`20\d\d[-/.]?\d\d[-/.]?\d\d[T _-]?\d\d[:.-]?\d\d[:.-]?\d\d(\.\d+)?( ?[+-]\d{4} \w+( m=\+[\d.]+)?)?` +
		`|20\d\d-\d\d-\d\d|\b20\d\d[01]\d[0-3]\d\b|\b1[5-9]\d{8}(\d{3}){0,3}\b|\b(Mon|Tue|Wed|Thu|Fri|Sat|Sun)[\w ,-]+\d\d:\d\d:\d\d`)
)

// matchesSamples reports whether text could come from the same template as the samples, which are renders of one
// input. Positions at which the samples differ from each other are considered random. At all other positions, text
// must equal the samples.
func matchesSamples(text string, samples []string) bool {
	lines := strings.Split(text, "\n")
	columns := make([][]string, len(lines))
	for _, sample := range samples {
		theirs := strings.Split(sample, "\n")
		if len(theirs) != len(lines) {
			return lineMatches(text, samples)
		}
		for i, line := range theirs {
			columns[i] = append(columns[i], line)
		}
	}
	for i, line := range lines {
		if !lineMatches(line, columns[i]) {
			return false
		}
	}
	return true
}

func lineMatches(line string, samples []string) bool {
	first := samples[0]
	if slices.ContainsFunc(samples, func(s string) bool { return len(s) != len(first) }) {
		return lineMatchesLoosely(line, samples)
	}
	if len(line) != len(first) {
		return false
	}
	for i := range len(line) {
		if line[i] != first[i] && !slices.ContainsFunc(samples, func(s string) bool { return s[i] != first[i] }) {
			return false
		}
	}
	return true
}

// lineMatchesLoosely handles samples that vary in length. It reports whether line has the prefix, suffix and
// words that all samples share.
func lineMatchesLoosely(line string, samples []string) bool {
	prefix, suffix, words := samples[0], samples[0], word.FindAllString(samples[0], -1)
	for _, s := range samples {
		for !strings.HasPrefix(s, prefix) {
			prefix = prefix[:len(prefix)-1]
		}
		for !strings.HasSuffix(s, suffix) {
			suffix = suffix[1:]
		}
		words = slices.DeleteFunc(words, func(w string) bool { return !strings.Contains(s, w) })
	}
	return strings.HasPrefix(line, prefix) && strings.HasSuffix(line, suffix) &&
		!slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(line, w) })
}

// expandBase64 replaces each base64 token in text with the text that it encodes. It skips short tokens, because a
// short random string may be valid base64 by chance.
//
// A short token is still decoded if it holds a large number, so that normalizeNumbers can treat 1000000 and 1e+06
// as equal. Helm may print either form.
func expandBase64(text string) string {
	return base64Token.ReplaceAllStringFunc(text, func(token string) string {
		data, err := base64.StdEncoding.DecodeString(token)
		binary := !utf8.Valid(data) || strings.ContainsFunc(string(data), func(r rune) bool { return !unicode.IsPrint(r) && !unicode.IsSpace(r) })
		if err != nil || binary || len(token) < 24 && !largeNumber.Match(data) {
			return token
		}
		return expandBase64(string(data))
	})
}

// maskVolatile replaces PEM keys, certificates and timestamps with placeholders that are the same in every
// render. A certificate's placeholder includes its subject, DNS names and IP addresses.
func maskVolatile(text string) string {
	text = pemBlock.ReplaceAllStringFunc(text, func(encoded string) string {
		if block, _ := pem.Decode([]byte(encoded)); block != nil {
			if c, err := x509.ParseCertificate(block.Bytes); err == nil {
				return fmt.Sprint("<certificate ", c.Subject, c.DNSNames, c.IPAddresses, ">")
			}
		}
		return "<" + pemBlock.FindStringSubmatch(encoded)[1] + ">"
	})
	return timestamp.ReplaceAllString(text, "<time>")
}
