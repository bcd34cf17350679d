package gateway

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/html/charset"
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
		encoding, _, _ := charset.DetermineEncoding(p.raw, p.contentType)
		p.converted, _ = encoding.NewDecoder().Bytes(p.raw) // decoders replace invalid bytes
	}
	return bytes.Contains(p.converted, []byte(text))
}

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })
}
