package provider

import (
	"log/slog"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/validation"
)

func TestInvalidProviderNameIsOnlyAWarning(t *testing.T) {
	var log strings.Builder
	r, err := Load(providersFile(t, "providers: [{name: GCP_eu, type: x}]"), NamesOnly("x"), slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.Get("GCP_eu"); err != nil || !strings.Contains(log.String(), "level=WARN") || !strings.Contains(log.String(), "label=gcp-eu-") {
		t.Errorf("Get = %v, with the log %q", err, &log)
	}
}

func TestDerivedProviderNamesAreValidAndDistinct(t *testing.T) {
	seen := map[string]bool{}
	for _, name := range []string{"gcp-eu", "GCP_eu", "gcp_eu", "gcp.eu", "_", "東京", "a b/", strings.Repeat("a", 300)} {
		label := LabelValue(name)
		if problems := append(validation.IsDNS1123Label(label), validation.IsDNS1123Subdomain(ObjectName(name))...); len(problems) > 0 || seen[label] {
			t.Errorf("%q yields %q: %v", name, label, problems)
		}
		seen[label] = true
	}
	if LabelValue("gcp-eu") != "gcp-eu" || ObjectName("gcp.eu") != "gcp.eu" {
		t.Error("a valid name was changed")
	}
}
