package backup

import (
	"strings"
	"testing"
)

func TestARestoreDoesNotBringBackARevokedToken(t *testing.T) {
	const settings = `{apiVersion: v1, kind: Secret, metadata: {namespace: system, name: fairlead-settings, ` +
		`labels: {fairlead.rendimiento.ai/settings: "true"}, annotations: {fairlead.example.com/restored-from: earlier}}, data: {tokens.yaml: `

	saved := parse(t, settings+"YQ==}}")
	live := parse(t, settings+"Yg==}}")[0]

	if !isSetting(live) {
		t.Error("a backup would omit the stored settings")
	}

	p := &plan{file: &file{SystemNamespace: "system", Objects: saved}, live: map[id]*object{idOf(live): live}}
	p.compare()

	if len(p.retain) != 1 || !strings.Contains(strings.Join(p.warnings, ""), "delete it, and restore again") {
		t.Errorf("plan:\n%s\nwarnings = %q, want the live Secret retained with a warning", p, p.warnings)
	}
}
