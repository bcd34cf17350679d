package extension

import (
	"bytes"
	"log"
	"strings"
	"testing"
)

type registry struct{}

func (registry) Serves(string) bool { return true }

func TestOfLogsAMissingExtensionOnce(t *testing.T) {
	var logged bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged) // where slog's default logger writes
	reported.Clear()
	for range 2 {
		if Of[ClusterBound](registry{}, "a") == nil {
			t.Error("Of returned nil for an implementation")
		}
		if Of[RolloutLimits](registry{}, "b") != nil || Of[RolloutLimits](nil, "c") != nil {
			t.Error("Of returned an extension that is not implemented")
		}
	}
	_, got, _ := strings.Cut(logged.String(), "WARN ")
	if want := "extension.registry does not provide extension.RolloutLimits, so b\n"; got != want {
		t.Errorf("log = %q, want %q", got, want)
	}
}
