package fileutil

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"go.yaml.in/yaml/v3"
)

// This file, with yamldoc_*.go, finds the mistakes in a configuration file that YAML parsers ignore or report badly.
// They read only the first document, so the settings in another would be ignored without notice.

// RequireSingleDocument returns an error if data is invalid YAML or has content after its first document. A leading "---" and
// trailing empty documents are allowed.
func RequireSingleDocument(data []byte) error {
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	for first := true; ; first = false {
		var document yaml.Node
		err := decoder.Decode(&document)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case !first && document.Content[0].Tag != "!!null":
			return fmt.Errorf("a second document begins in line %d: merge it into the first", document.Line)
		}
	}
}
