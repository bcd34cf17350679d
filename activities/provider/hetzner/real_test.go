//go:build hetzner

package hetzner

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"example.com/fairlead/activities/provider/providertest"
)

var (
	realLocation = flag.String("location", "", "location in which to create billable servers")
	realEndpoint = flag.String("endpoint", "", "URL of the API, if it is not Hetzner's")
)

// TestRealProject runs the contract suite in the project of HCLOUD_TOKEN. Run it with `make test-hetzner`.
func TestRealProject(t *testing.T) {
	if *realLocation == "" || os.Getenv(tokenVariable) == "" {
		t.Fatal("run HCLOUD_TOKEN=<token> make test-hetzner LOCATION=fsn1")
	}
	providertest.Run(t, func(t *testing.T) providertest.Harness {
		return project{t, *realLocation, fmt.Sprintf(`"endpoint": %q`, *realEndpoint)}.harness()
	})
}
