//go:build verify

package e2e

import (
	"net/http"
	"net/url"
	"slices"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
)

func testComponentsWaitForKubernetesAndTemporalAtStartup(t *testing.T) {
	for _, name := range []string{"worker", "starter"} {
		t.Run(name, func(t *testing.T) {
			config := localtest.ControlPlane(t)
			temporal, namespace := localtest.Temporal(t)
			server, err := url.Parse(config.Host)
			if err != nil {
				t.Fatal(err)
			}
			free := testutil.ReserveAddresses(t, 2)
			config.Host = "https://" + free[0]
			p := startComponent(t, name, config, free[1], namespace, "--providers", providersFile(t), "--only", "proxies")
			dependencies := []struct{ name, listen, target string }{
				{"Temporal", free[1], temporal}, {"the Kubernetes API", free[0], server.Host},
			}
			if name == "worker" { // the worker waits for Kubernetes first, so that it can probe without Temporal
				slices.Reverse(dependencies)
			}
			for _, d := range dependencies {
				p.out.await(t, d.name+" is unavailable; retrying")
				newRelay(t, d.listen, d.target)
			}
			p.awaitHealth(t, "/readyz", http.StatusOK)
		})
	}
}
