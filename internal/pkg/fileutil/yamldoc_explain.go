package fileutil

import (
	"bytes"
	"fmt"
	"regexp"
)

// invisible matches a tab in a line's indentation, or a character that looks like a space but is text to YAML. Those
// come with text pasted from web pages and chat. A comment may have either.
var invisible = regexp.MustCompile(`(?m)^(?:[ -]*\t|[^#\n]*[\x{a0}\x{2000}-\x{200b}\x{202f}\x{3000}])`)

// ExplainYAMLError adds to the error of a file the first line that has an invisible character, because the parser names
// neither the character nor reliably its line. It returns nil if err is nil.
func ExplainYAMLError(data []byte, err error) error {
	at := invisible.FindIndex(data)
	if err == nil || at == nil {
		return err
	}

	return fmt.Errorf("%w (line %d has a tab or a no-break space; use plain spaces)", err, 1+bytes.Count(data[:at[0]], []byte("\n")))
}
