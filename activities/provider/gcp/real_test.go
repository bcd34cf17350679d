//go:build gcp

package gcp_test

import (
	"flag"
	"fmt"
	"testing"

	"example.com/fairlead/activities/provider/providertest"
)

var (
	realProject = flag.String("project", "", "Google Cloud project in which to create billable instances")
	realZone    = flag.String("zone", "us-central1-a", "zone of the instances")
)

// TestRealProject runs the contract suite against a real project, with Application Default Credentials. Run it
// with `make test-gcp`.
func TestRealProject(t *testing.T) {
	if *realProject == "" {
		t.Fatal("run make test-gcp PROJECT=<project ID>")
	}
	settings := fmt.Sprintf(`{"project": %q, "allowedClients": ["127.0.0.1/32"]}`, *realProject)
	providertest.Run(t, func(t *testing.T) providertest.Harness {
		return project{t, *realProject, *realZone, settings}.harness()
	})
}
