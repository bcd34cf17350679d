package fileutil

import (
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Token returns the token or key in a file's content, without the byte order mark and the surrounding white space that
// editors add. It converts the UTF-16 that PowerShell writes.
func Token(content []byte) string {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), content) // the decoders replace invalid bytes

	return strings.TrimSpace(string(text))
}
