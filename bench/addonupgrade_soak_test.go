//go:build soak

package bench

import "testing"

// TestSoakUpgradeCostsTimed makes each soak check the limits of BenchmarkAddonUpgrade.
func TestSoakUpgradeCostsTimed(t *testing.T) { t.Log(checkUpgradeCosts(t)) }
