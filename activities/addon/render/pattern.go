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

// MaxSamples is how many renders of one input are compared, at most, to tell random characters
// from fixed ones. Even a random digit agrees in all of them only once in a billion times.
const MaxSamples = 10

var (
	base64Token = regexp.MustCompile(`[A-Za-z0-9+/]{6,}={0,2}`)
	largeNumber = regexp.MustCompile(`\d{7}|\de\+\d\d`)
	pemBlock    = regexp.MustCompile(`-----BEGIN ([A-Z ]+)-----[^-]*-----END [A-Z ]+-----`)
	word        = regexp.MustCompile(`[\pL\d]{3,}`)
	// digest matches a hash, which hides what it was computed from.
	digest = regexp.MustCompile(`\b[0-9a-f]{32,}\b|\$2[aby]\$`)
	// timestamp matches the usual formats of `now`, whose leading digits only look fixed.
	timestamp = regexp.MustCompile(`20\d\d[-/.]?\d\d[-/.]?\d\d[T _-]?\d\d[:.-]?\d\d[:.-]?\d\d(\.\d+)?( ?[+-]\d{4} \w+( m=\+[\d.]+)?)?` +
		`|20\d\d-\d\d-\d\d|\b20\d\d[01]\d[0-3]\d\b|\b1[5-9]\d{8}(\d{3}){0,3}\b|\b(Mon|Tue|Wed|Thu|Fri|Sat|Sun)[\w ,-]+\d\d:\d\d:\d\d`)
)

// fits reports whether text could be the output of the template that produced samples: it has
// their fixed characters, and differs only where they differ from each other.
func fits(text string, samples []string) bool {
	lines := strings.Split(text, "\n")
	columns := make([][]string, len(lines))
	for _, sample := range samples {
		theirs := strings.Split(sample, "\n")
		if len(theirs) != len(lines) {
			return fitsLine(text, samples)
		}
		for i, line := range theirs {
			columns[i] = append(columns[i], line)
		}
	}
	for i, line := range lines {
		if !fitsLine(line, columns[i]) {
			return false
		}
	}
	return true
}

func fitsLine(line string, samples []string) bool {
	first := samples[0]
	if slices.ContainsFunc(samples, func(s string) bool { return len(s) != len(first) }) {
		return fitsLoosely(line, samples)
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

// fitsLoosely compares with samples of varying length by their common prefix, suffix and words.
func fitsLoosely(line string, samples []string) bool {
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

// decoded returns text with base64 replaced by the text that it encodes. Short tokens stay, as a
// random one may decode by chance.
func decoded(text string) string {
	return base64Token.ReplaceAllStringFunc(text, func(token string) string {
		data, err := base64.StdEncoding.DecodeString(token)
		binary := !utf8.Valid(data) || strings.ContainsFunc(string(data), func(r rune) bool { return !unicode.IsPrint(r) && !unicode.IsSpace(r) })
		if err != nil || binary || len(token) < 24 && !largeNumber.Match(data) {
			return token
		}
		return decoded(string(data))
	})
}

// maskVolatile replaces keys, certificates and timestamps by their fixed parts.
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
