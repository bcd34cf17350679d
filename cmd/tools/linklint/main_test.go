package main

import (
	"slices"
	"testing"
	"testing/fstest"
)

func TestCheckReportsOnlyBrokenLinks(t *testing.T) {
	files := fstest.MapFS{
		"README.md": {Data: []byte("[ok](docs/a.md#from-030) [folder](docs/) [site](https://example.com/docs/x.md) ![gone](gone.png) `[code](code.md)`")},
		"docs/a.md": {Data: []byte("# From 0.3.0\n## `spec.gcp`: a [VM](../README.md)\n## Limits\n## Limits\n```sh\n# comment\n[code](code.md)\n```\n" +
			"[ok](#specgcp-a-vm) [ok](#limits-1) [third](#limits-2) [comment](#comment) [outside](../../README.md)")},
		"main.go":     {Data: []byte(`"see docs/a.md#limits, or docs/moved.md."`)},
		"alerts.yaml": {Data: []byte("description: See docs/a.md#renamed.")},
	}
	want := []string{
		"README.md: gone.png: no such file",
		"alerts.yaml: docs/a.md#renamed: no such heading",
		"docs/a.md: ../README.md: no such file",
		"docs/a.md: docs/a.md#comment: no such heading",
		"docs/a.md: docs/a.md#limits-2: no such heading",
		"main.go: docs/moved.md: no such file",
	}
	got, err := check(files)
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("check = %q, %v; want %q", got, err, want)
	}
}
