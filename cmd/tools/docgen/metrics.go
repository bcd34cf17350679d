package main

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"
)

const metricsIntro = `# Metrics

The API serves ` + "`/metrics`" + ` to a token that may read all namespaces. The other components serve it on their ` + "`--metrics-address`" + `, without authentication.
The starter, the worker and the API also export the Temporal SDK's ` + "`temporal_*`" + ` metrics.
[Running in production](../operations/production.md#metrics-and-alerts) shows how to scrape them.
`

var metricName = regexp.MustCompile(`^[a-z]+(_[a-z]+)+$`)

// metricsPage lists the metrics that the Go files declare. A declaration is a call, in a file that imports Prometheus,
// whose string literals are a metric's full name, a help text that ends with a period, and the labels.
func metricsPage(module fs.FS) (string, error) {
	rows := map[string]string{}

	err := fs.WalkDir(module, ".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != "." && strings.HasPrefix(d.Name(), "."):
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}

		text, err := fs.ReadFile(module, path)
		if err != nil || !bytes.Contains(text, []byte("\t\"github.com/prometheus/client_golang/prometheus\"")) {
			return err
		}

		return addMetrics(rows, path, text)
	})

	page := metricsIntro + table("Metric", "Labels", "Description")
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		page += rows[name]
	}

	return page, err
}

// addMetrics adds a table row, by name, for each metric that a file declares.
func addMetrics(rows map[string]string, path string, text []byte) error {
	file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
	if err != nil {
		return err
	}

	for call := range nodes[*ast.CallExpr](file) {
		if s := stringsIn(call); len(s) >= 2 && metricName.MatchString(s[0]) && strings.HasSuffix(s[1], ".") {
			rows[s[0]] = row(code(s[0]), code(strings.Join(s[2:], "`, `")), prose(s[1]))
		}
	}

	return nil
}
