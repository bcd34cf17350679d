// Package workflows_test tests several packages below this directory in one binary, because linking the Kubernetes
// client is slow. Each file name starts with the package under test.
package workflows_test

import (
	"flag"
	"os"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
)

var record = flag.Bool("record", false, "record new histories for the replay test, on a real Temporal server")

func TestMain(m *testing.M) { os.Exit(localtest.Main(m)) }
