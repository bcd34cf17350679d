package render

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"k8s.io/utils/lru"

	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/fileutil"
)

// This file parses a doubtful input in a limited child process, before the caller parses it itself. Values and chart
// metadata are read in every sweep, so an input that has passed is not tried again.

const (
	// maxHarmless is the size in bytes up to which YAML without aliases is always cheap to parse.
	maxHarmless = 256 << 10
	maxPassed   = 10_000
)

type (
	// A trialJob returns the index of the text that it refuses, if it knows which.
	trialJob = isolate.Job[[][]byte, *int, isolate.None, isolate.None]
	noAsk    = isolate.Ask[isolate.None, isolate.None]
)

var (
	yamlJob      = isolate.Register(trialJob{Name: "parse YAML", Run: parseYAML})
	loadChartJob = isolate.Register(trialJob{Name: "load the chart", Chart: true, Run: loadChart})

	passed = lru.New(maxPassed)
)

// NamedText is a text with its name for messages.
type NamedText struct {
	Name string
	Text []byte
}

// TryYAML is TryTogether for one text.
func TryYAML(ctx context.Context, name string, text []byte) error {
	return TryTogether(ctx, NamedText{name, text})
}

// TryTogether returns an error if parsing the texts exceeds a limit, which they share. It leaves syntax errors to the
// caller. Call it with all the values of a render, before any is parsed.
func TryTogether(ctx context.Context, texts ...NamedText) error {
	size := 0
	mayHaveAliases := false

	for _, t := range texts {
		size += len(t.Text)
		mayHaveAliases = mayHaveAliases || bytes.ContainsRune(t.Text, '&') && bytes.ContainsRune(t.Text, '*')
	}

	if size <= maxHarmless && !mayHaveAliases {
		return nil
	}

	return try(ctx, yamlJob, texts...)
}

// TryDependencies is YAML for the files in which a chart lists its dependencies.
func TryDependencies(ctx context.Context, files map[string][]byte) (err error) {
	for _, name := range []string{"Chart.yaml", "Chart.lock", "requirements.yaml", "requirements.lock"} {
		err = errors.Join(err, TryYAML(ctx, name, files[name]))
	}

	return err
}

// TryChart returns an error if loading a packaged chart exceeds a limit. It leaves other errors to the caller.
func TryChart(ctx context.Context, name string, archive []byte) error {
	return try(ctx, loadChartJob, NamedText{name, archive})
}

func try(ctx context.Context, j trialJob, texts ...NamedText) error {
	var (
		names    []string
		contents [][]byte
	)

	key := j.Name

	for _, t := range texts {
		if len(t.Text) > 0 {
			names = append(names, t.Name)
			contents = append(contents, t.Text)
			key += fmt.Sprintf(" %x", sha256.Sum256(t.Text))
		}
	}

	if _, ok := passed.Get(key); ok || contents == nil {
		return nil
	}

	switch refused, err := j.Call(ctx, contents, nil); {
	case refused != nil:
		return fmt.Errorf("%s: %w", names[*refused], err)
	case err != nil:
		return fmt.Errorf("%s: %w", strings.Join(names, ", "), err)
	}

	passed.Add(key, nil)

	return nil
}

func parseYAML(_ context.Context, texts [][]byte, _ noAsk) (*int, error) {
	if i, err := fileutil.ValuesYAML.CheckAll(texts); err != nil {
		return &i, fetch.Permanent("%w", err)
	}

	// That check stops at a syntax error, whereas Helm 4 splits a text by its lines, and goes on to the next document.
	var checked []fileutil.CheckedYAML

	budget := fileutil.ValuesYAML.Budget()

	for i, text := range texts {
		documents, _ := ValuesDocuments(text, true)
		for _, document := range documents {
			c := budget.Read(document)
			if errors.Is(c.Err, fileutil.ErrYAMLLimit) {
				return &i, fetch.Permanent("%w", c.Err)
			}

			checked = append(checked, c)
		}
	}

	// A text within the limit may still exceed the child's memory.
	for _, c := range checked {
		_, _ = c.JSON()
	}

	return nil, nil
}

func loadChart(_ context.Context, archives [][]byte, _ noAsk) (*int, error) {
	_, _ = ArchiveVersion(archives[0])
	return nil, nil
}
