// Package api_test tests the Addon types against a real API server, which the types themselves must not depend on.
package api_test

import (
	"os"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
)

func TestMain(m *testing.M) { os.Exit(localtest.Main(m)) }
