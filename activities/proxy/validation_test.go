package proxy

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/deploy/local/localtest"
)

func TestCRDNamesTheCauseOfInvalidInput(t *testing.T) {
	c := localtest.Client(t, localtest.ControlPlane(t))
	for spec, cause := range map[string]string{
		`provider: p, replacement: {maxAge: 168h, drainTimeout: "0", unhealthyAfter: 1.5h30m0s}`: "",
		`provider: p, replacement: {maxAge: 7d}`:                                                 "write 7d as 168h",
		`provider: p, replacement: {maxAge: 30s}`:                                                "at least 1m",
		`provider: p, replacement: {unhealthyAfter: 1w}`:                                         "units h, m, s",
		`provider: p, replacement: {bans: {count: 1, window: 1 day}}`:                            "units h, m, s",
		`provider: p, healthCheck: {interval: "30"}`:                                             "units h, m, s",
		`mode: External, endpoint: {host: "::1"}`:                                                "",
		`mode: External, endpoint: {host: "127.0.0.1:22888"}`:                                    "endpoint.port",
		`mode: External, endpoint: {host: "[::1]:80"}`:                                           "endpoint.port",
		`mode: External, endpoint: {host: "http://localhost"}`:                                   "endpoint.scheme",
	} {
		var p unstructured.Unstructured
		if err := yaml.Unmarshal([]byte("{apiVersion: crawl.example.com/v1alpha1, kind: Proxy, metadata: {name: forms, namespace: default}, spec: {"+spec+"}}"), &p); err != nil {
			t.Fatal(err)
		}
		err := c.Create(t.Context(), &p, client.DryRunAll)
		if (err == nil) != (cause == "") || err != nil && (!strings.Contains(err.Error(), cause) || strings.Contains(err.Error(), "conversion")) {
			t.Errorf("%s: got %v, want %q", spec, err, cause)
		}
	}
}
