package addon

import (
	"strings"
	"testing"

	"example.com/fairlead/temporal/wire"
)

func TestTheMessageOfARollbackRetainsTheCause(t *testing.T) {
	const cause = "container web exited with code 137 (OOMKilled)"

	for _, length := range []int{200, maxMessage} {
		s := State{Version: Version}
		s.Stored.Rollback = wire.AddonRollback{Revision: 1, Automatic: true, Reason: "not healthy: " + strings.Repeat("ü", length/2) + cause}

		got := clip(s.heldMessage(&wire.AddonPreview{Held: true}))
		if !strings.Contains(got, "(not healthy: ") || !strings.Contains(got, cause+"); staying there") {
			t.Errorf("message = %q, want the start of the reason, its cause and the remedy", got)
		}
	}
}
