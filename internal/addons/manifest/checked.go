package manifest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"example.com/fairlead/internal/pkg/fileutil"
)

// This file has the parsers for use outside the limited child process. Parse, ParseHelm and Values count values only
// after they have decoded them.

// ParseHelmWithin is ParseHelm for content that fits into a budget. It measures all documents before it decodes one.
func ParseHelmWithin(budget *fileutil.YAMLBudget, source, content string) ([]Object, error) {
	if err := charge(budget, source, []byte(content)); err != nil {
		return nil, err
	}

	return ParseHelm(source, content)
}

// ValuesWithin is Values for data that fits into a budget. It measures all documents before it decodes one.
func ValuesWithin(budget *fileutil.YAMLBudget, source string, data []byte) ([]any, error) {
	if err := charge(budget, source, data); err != nil {
		return nil, err
	}

	return Values(source, data)
}

// charge measures the documents as split returns them, because split also cuts where a YAML parser would not.
func charge(budget *fileutil.YAMLBudget, source string, data []byte) error {
	for _, doc := range split(data) {
		err := budget.Read(doc.text).Err
		if err == nil {
			continue
		}

		// As in atLine, blank lines make the line of a syntax error count from the start of the file.
		if !errors.Is(err, fileutil.ErrYAMLLimit) {
			err = cmp.Or(fileutil.LargeYAML.Check(append(bytes.Repeat([]byte("\n"), doc.line-1), doc.text...)), err)
		}

		return fmt.Errorf("%s: %w", source, err)
	}

	return nil
}
