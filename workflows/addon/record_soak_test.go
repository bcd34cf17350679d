//go:build soak

package addon

import (
	"slices"
	"testing"
)

func TestSoakScenarios(t *testing.T) {
	playScenarios(t, func(name string) bool { return slices.Contains(soakScenarios, name) })
}
