//go:build soak

package bench

import "testing"

// TestSoakUpgradeCostsTimed applies the limits of BenchmarkAddonUpgrade100 to fewer charts, so that each soak checks them.
func TestSoakUpgradeCostsTimed(t *testing.T) {
	const charts = 30

	t.Log(checkUpgradeCosts(t, charts))
}
