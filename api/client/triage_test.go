package client_test

import (
	"testing"

	"example.com/fairlead/api/client"
)

func TestAddonsThatAreDownComeFirst(t *testing.T) {
	for health, want := range map[string]string{"": "dbac", "healthy": "ac", "Unknown": ""} {
		all := []client.Addon{{Name: "a", Health: "Healthy"}, {Name: "b", Health: "Missing"}, {Name: "c", Health: "Healthy"}, {Name: "d", Health: "Degraded"}}

		got := ""
		for _, a := range client.TriageAddons(all, health) {
			got += a.Name
		}

		if got != want {
			t.Errorf("health %q: add-ons = %q, want %q", health, got, want)
		}
	}
}
