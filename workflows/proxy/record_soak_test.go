//go:build soak

package proxy

import (
	"slices"
	"testing"
)

func TestSoakScenarios(t *testing.T) {
	playScenarios(t, func(name string) bool { return slices.Contains(soakScenarios, name) })
}
