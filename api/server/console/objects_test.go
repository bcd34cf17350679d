package console

import (
	"testing"

	"example.com/fairlead/api/client"
)

func TestOnlyAnUnhealthyChildOpensABranch(t *testing.T) {
	for child, want := range map[string]bool{"": false, "Healthy": false, "Degraded": true} {
		b := branch{ObjectHealth: client.ObjectHealth{Health: "Healthy", Owned: []client.ObjectHealth{{Health: child}}}}
		if got := b.Open(); got != want {
			t.Errorf("child's health %q: open = %t, want %t", child, got, want)
		}
	}
}
