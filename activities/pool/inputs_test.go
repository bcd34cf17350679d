package pool

import "testing"

func TestInconclusiveProbeWakesThePool(t *testing.T) {
	before, after := managed(1, 1, 0, "NotProbed"), managed(1, 1, 0, "ProbeTargetDown")
	if before.pool.Inputs("", before.members) == after.pool.Inputs("", after.members) {
		t.Error("the pool's inputs did not change, so its status would not be updated")
	}
}
