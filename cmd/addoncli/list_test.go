package addoncli

import (
	"testing"

	"example.com/fairlead/api/client"
)

func TestTheListNamesASkippedDefinitionAndAPin(t *testing.T) {
	cells := addonCells(client.Addon{Message: "2 objects match", Pin: "helm.version 6.7.0", Skipped: "web.yaml:3:\nunknown field"})

	got, want := cells[len(cells)-1], "invalid definition, skipped: web.yaml:3: unknown field; pinned by an override to helm.version 6.7.0; 2 objects match"
	if got != want {
		t.Errorf("message = %q, want %q", got, want)
	}
}
