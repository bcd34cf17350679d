//go:build soak

package apply_test

import (
	"testing"

	"example.com/fairlead/internal/pkg/testutil"
)

func TestSoakRaces(t *testing.T) { checkRaces(t, testutil.PickSize(24, 100)) }
