// Package api_test tests several packages below this directory in one binary, because linking the Kubernetes
// client is slow. Each file name starts with the package under test.
package api_test

import (
	"os"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
)

func TestMain(m *testing.M) { os.Exit(localtest.Main(m)) }
