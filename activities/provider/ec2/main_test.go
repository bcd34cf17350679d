package ec2

import (
	"os"
	"testing"
)

// TestMain keeps every test away from the instance metadata service. Only the real test may read the user's own
// credentials; the others name a file with a dummy key.
func TestMain(m *testing.M) {
	_ = os.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	code := m.Run()
	for _, f := range afterAll {
		f()
	}
	os.Exit(code)
}

var afterAll []func()
