//go:build soak

package apply_test

import "testing"

func TestSoakRaces(t *testing.T) { checkRaces(t, 100) }
