//go:build soak

package apply_test

import (
	"testing"

	"example.com/fairlead/internal/pkg/testutil/testsize"
)

func TestSoakRaces(t *testing.T) { checkRaces(t, testsize.Pick(24, 100)) }
