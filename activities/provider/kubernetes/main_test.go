package kubernetes_test

import (
	"os"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/deploy/local/testcluster"
)

func TestMain(m *testing.M) {
	testcluster.Share()
	os.Exit(localtest.Main(m))
}
