package dev

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPodsMayReachTheNodeOnlyWhileThereIsOne(t *testing.T) {
	const image = "      image: localhost/squid:dev\n"

	initial := devProviders("/proxies")
	generated := strings.Replace(initial, image, image+"      allowDestinations: [10.200.0.0/16]"+generatedMark, 1)
	own := initial + "      allowDestinations: [10.1.2.3]\n"
	file := filepath.Join(t.TempDir(), "providers.yaml")

	for _, tt := range []struct {
		before, want string
		hasNode      bool
	}{{initial, generated, true}, {generated, generated, true}, {generated, initial, false}, {own, own, true}} {
		if err := os.WriteFile(file, []byte(tt.before), 0o600); err != nil {
			t.Fatal(err)
		}

		err := setGeneratedProviders(file, nil, tt.hasNode)
		if got, _ := os.ReadFile(file); err != nil || string(got) != tt.want {
			t.Errorf("error = %v, and the file is:\n%s\nwant:\n%s", err, got, tt.want)
		}
	}
}
