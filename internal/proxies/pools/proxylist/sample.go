package proxylist

import (
	"fmt"
	"strings"
)

// Junk is slow to parse, because every layout is tried on each line: up to 2.5 s for each MiB. So a large file is
// sampled first.
const (
	sampledAbove = 512 << 10
	sampleParts  = 32
	partBytes    = 4 << 10
)

// checkSample returns an error if text is large, and evenly spaced parts of it have invalid lines but no address.
func (p *parser) checkSample(text string) error {
	if len(text) <= sampledAbove {
		return nil
	}

	// The first part has the header, if there is one. The others begin within a line, which may be a comment.
	parts := []string{text[:partBytes]}

	for i := 1; i <= sampleParts; i++ {
		end := len(text) * i / sampleParts
		_, lines, _ := strings.Cut(text[end-partBytes:end], "\n")
		parts = append(parts, strings.TrimSuffix(lines, "\n/")) // half of a comment's "//"
	}

	sample := newParser(p.settings, p.format)
	_ = sample.parseLines(strings.Join(parts, "\n")) // too short to be sampled again

	if sample.sawAddress || sample.list.Invalid == 0 {
		return nil
	}

	return fmt.Errorf("the list has no valid entry in a sample of its lines, so it is probably the wrong file (%s)", sample.list.Errors[0])
}
