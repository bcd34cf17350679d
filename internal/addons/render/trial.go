package render

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"k8s.io/utils/lru"
	"sigs.k8s.io/yaml"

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
	trialJob = isolate.Job[[]byte, isolate.None, isolate.None, isolate.None]
	noAsk    = isolate.Ask[isolate.None, isolate.None]
)

var (
	yamlJob      = isolate.Register(trialJob{Name: "parse YAML", Run: parseYAML})
	loadChartJob = isolate.Register(trialJob{Name: "load the chart", Chart: true, Run: loadChart})

	passed = lru.New(maxPassed)
)

// TryYAML returns an error if parsing text exceeds a limit. It leaves syntax errors to the caller.
func TryYAML(ctx context.Context, name string, text []byte) error {
	mayHaveAliases := bytes.ContainsRune(text, '&') && bytes.ContainsRune(text, '*')
	if len(text) <= maxHarmless && !mayHaveAliases {
		return nil
	}

	return try(ctx, yamlJob, name, text)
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
	return try(ctx, loadChartJob, name, archive)
}

func try(ctx context.Context, j trialJob, name string, data []byte) error {
	key := fmt.Sprint(j.Name, sha256.Sum256(data))
	if _, ok := passed.Get(key); ok {
		return nil
	}

	if _, err := j.Call(ctx, data, nil); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}

	passed.Add(key, nil)

	return nil
}

func parseYAML(_ context.Context, text []byte, _ noAsk) (isolate.None, error) {
	if err := fileutil.LargeYAML.Check(text); errors.Is(err, fileutil.ErrYAMLLimit) {
		return isolate.None{}, fetch.Permanent("%w", err)
	}

	// The check stops at a syntax error, and a text within its limit may still exceed the child's memory.
	documents, _ := ValuesDocuments(text, true)
	for _, document := range documents {
		_, _ = yaml.YAMLToJSON(document)
	}

	return isolate.None{}, nil
}

func loadChart(_ context.Context, archive []byte, _ noAsk) (isolate.None, error) {
	_, _ = ArchiveVersion(archive)
	return isolate.None{}, nil
}
