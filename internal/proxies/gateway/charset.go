package gateway

import (
	"bytes"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

var (
	headerCharset = regexp.MustCompile(`(?i)charset\s*=\s*["']?([\w.:-]+)`)
	// pageCharset matches the declaration in a meta element or an XML prolog.
	pageCharset = regexp.MustCompile(`<(?i:meta\s[^>]*charset|\?xml\s[^>]*encoding)\s*=\s*["']?([\w.:-]+)`)
)

// searchedBody is the start of a response body, in which ban rules search for text.
type searchedBody struct {
	contentType string
	raw         []byte
	// converted is raw in UTF-8. It is nil until a search needs it.
	converted []byte
}

// contains reports whether the page contains text, either in UTF-8 or in the page's own character set.
func (p *searchedBody) contains(text string) bool {
	if bytes.Contains(p.raw, []byte(text)) {
		return true
	}
	// ASCII is the same in all character sets of the web except UTF-16, where it has zero bytes.
	if isASCII(text) && bytes.IndexByte(p.raw, 0) < 0 {
		return false
	}
	if p.converted == nil {
		// Decoders replace invalid bytes, and after an error the result has the text up to there.
		p.converted, _, _ = transform.Bytes(unicode.BOMOverride(p.charset().NewDecoder()), p.raw)
	}
	return bytes.Contains(p.converted, []byte(text))
}

// charset returns the declared character set. The default is that of browsers.
func (p *searchedBody) charset() encoding.Encoding {
	if e := lookUpCharset(headerCharset.FindSubmatch([]byte(p.contentType))); e != nil {
		return e
	}
	if e := lookUpCharset(pageCharset.FindSubmatch(p.raw)); e != nil {
		return e
	}
	return charmap.Windows1252
}

func lookUpCharset(match [][]byte) encoding.Encoding {
	if match == nil {
		return nil
	}
	e, _ := htmlindex.Get(string(match[1])) // nil for an unknown name
	return e
}

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })
}
