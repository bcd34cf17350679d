//go:build ec2

package ec2

import (
	"flag"
	"fmt"
	"testing"

	"example.com/fairlead/activities/provider/providertest"
)

var (
	realRegion   = flag.String("region", "", "AWS region in which to create billable instances")
	realEndpoint = flag.String("endpoint", "", "endpoint that replaces AWS")
)

// TestRealAccount runs the contract suite in the default VPC of a real account, with the credentials of the
// environment or of ~/.aws. Run it with `make test-ec2`.
func TestRealAccount(t *testing.T) {
	if *realRegion == "" {
		t.Fatal("run make test-ec2 REGION=<region>")
	}
	settings := fmt.Sprintf(`{"region": %q, "endpoint": %q, "allowedClients": ["192.0.2.1/32"]}`, *realRegion, *realEndpoint)
	providertest.Run(t, func(t *testing.T) providertest.Harness { return accountHarness(t, settings) })
}
