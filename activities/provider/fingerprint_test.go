package provider

import (
	"strings"
	"testing"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

func TestChangedInputs(t *testing.T) {
	fingerprint := func(edit func(*crawl.ProxySpec, map[string]string)) string {
		spec := crawl.ProxySpec{
			Port: 3128, AuthSecretRef: &crawl.LocalSecretRef{Name: "login"},
			CloudInit: &crawl.CloudInit{UserData: "#cloud-config"}, GCP: &crawl.GCPSettings{MachineType: "e2-micro"},
		}
		versions := map[string]string{"login": "1", "other": "5"}
		edit(&spec, versions)

		got, err := Fingerprint("uid", &spec, versions)
		if err != nil {
			t.Fatal(err)
		}

		return got
	}
	before := fingerprint(func(*crawl.ProxySpec, map[string]string) {})

	for want, edit := range map[string]func(*crawl.ProxySpec, map[string]string){
		"":                        func(s *crawl.ProxySpec, _ map[string]string) { s.GCP.Zone = "europe-west1-b" },
		"spec.port":               func(s *crawl.ProxySpec, _ map[string]string) { s.Port = 8080 },
		"spec.gcp.machineType":    func(s *crawl.ProxySpec, _ map[string]string) { s.GCP = nil },
		"spec.kvm.cpus":           func(s *crawl.ProxySpec, _ map[string]string) { s.KVM = &crawl.KVMSettings{CPUs: 2} },
		"spec.cloudInit.userData": func(s *crawl.ProxySpec, _ map[string]string) { s.CloudInit.UserData += "\n" },
		"spec.authSecretRef":      func(s *crawl.ProxySpec, _ map[string]string) { s.AuthSecretRef.Name = "other" },
		"Secret login":            func(_ *crawl.ProxySpec, versions map[string]string) { versions["login"] = "2" },
	} {
		if got := strings.Join(ChangedInputs(before, fingerprint(edit)), ", "); got != want {
			t.Errorf("changed = %q, want %q", got, want)
		}
	}

	if got := ChangedInputs("", before); got != nil {
		t.Errorf("changed = %q for an instance without a fingerprint, want nothing", got)
	}
}
