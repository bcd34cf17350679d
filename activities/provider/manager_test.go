package provider_test

import (
	"errors"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/ec2"
	"example.com/fairlead/activities/provider/gcp"
	"example.com/fairlead/activities/provider/hetzner"
	"example.com/fairlead/activities/provider/process"
	api "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/fakes/gce"
	fakehetzner "example.com/fairlead/deploy/local/fakes/hetzner"
	"example.com/fairlead/internal/pkg/kube"
)

const noProviders = "# mine\nproviders: []\n"

var loopback = []string{"127.0.0.1"}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	check(t, err)
	return string(data)
}

func newManager(t *testing.T) *provider.FileManager {
	t.Helper()
	scheme, err := kube.Scheme()
	check(t, err)
	m := &provider.FileManager{StateDir: t.TempDir(), Live: fake.NewClientBuilder().WithScheme(scheme).Build()}
	m.Path = filepath.Join(m.StateDir, "providers.yaml")
	check(t, os.WriteFile(m.Path, []byte(noProviders), 0o600))
	builders := map[string]provider.Builder{
		ec2.Type:     ec2.Builder("test"),
		gcp.Type:     gcp.Builder("test"),
		hetzner.Type: hetzner.Builder("test"),
		process.Type: process.Builder(process.Options{ClusterID: "test"}),
	}
	m.Registry, err = provider.Load(m.Path, builders, slog.New(slog.DiscardHandler))
	check(t, err)
	return m
}

func credentials(m *provider.FileManager) []string {
	files, _ := filepath.Glob(filepath.Join(m.StateDir, "credentials", "*"))
	return files
}

// addAndRemove requires that a provider is in force at once, and that its removal leaves nothing.
func addAndRemove(t *testing.T, spec api.ProviderSpec) {
	t.Helper()
	m := newManager(t)
	_, err := m.Add(t.Context(), spec)
	check(t, err)
	_, err = m.Registry.Get(spec.Name)
	check(t, err)
	stored := credentials(m)[0]
	info, err := os.Stat(stored)
	check(t, err)
	if info.Mode() != 0o600 {
		t.Errorf("mode of the credential = %s", info.Mode())
	}
	preview, err := m.Remove(t.Context(), spec.Name, true)
	if err != nil || !strings.Contains(preview.Message, stored) || preview.Warnings != nil || len(credentials(m)) != 1 {
		t.Errorf("dry run = %+v, %v", preview, err)
	}
	_, err = m.Remove(t.Context(), spec.Name, false)
	check(t, err)
	if len(m.Registry.Names()) > 0 || credentials(m) != nil || read(t, m.Path) != noProviders {
		t.Errorf("left: %v, %v, %q", m.Registry.Names(), credentials(m), read(t, m.Path))
	}
}

func wantRefused(t *testing.T, spec api.ProviderSpec, want string) {
	t.Helper()
	m := newManager(t)
	_, err := m.Add(t.Context(), spec)
	if err == nil || !strings.Contains(err.Error(), want) || spec.Credential != "" && strings.Contains(err.Error(), spec.Credential) {
		t.Errorf("%+v: error = %v, want %q without the credential", spec, err, want)
	}
	if left, _ := filepath.Glob(filepath.Join(m.StateDir, "*", "*")); left != nil || read(t, m.Path) != noProviders {
		t.Errorf("%+v left %v and %q", spec, left, read(t, m.Path))
	}
}

func hetznerSpec(t *testing.T, token string) api.ProviderSpec {
	cloud := fakehetzner.New(fakehetzner.Options{})
	t.Cleanup(cloud.Close)
	server := httptest.NewServer(cloud)
	t.Cleanup(server.Close)
	return api.ProviderSpec{Name: "cloud", Type: api.ProviderHetzner, Credential: token, Endpoint: server.URL + "/v1", AllowedClients: loopback}
}

func TestHetznerIsCheckedFirst(t *testing.T) {
	wantRefused(t, hetznerSpec(t, "wrong"), "InvalidCredentials")
	wantRefused(t, hetznerSpec(t, fakehetzner.ReadOnlyToken), "failed its check")
	wantRefused(t, hetznerSpec(t, "/var/lib/fairlead/hetzner.token"), "only the API token")
	addAndRemove(t, hetznerSpec(t, "\ufeff"+fakehetzner.Token+"\r\n"))
}

func TestComputeEngineTakesOnlyAServiceAccountKey(t *testing.T) {
	emulator, err := gce.Start(t.TempDir())
	check(t, err)
	t.Cleanup(emulator.Close)
	spec := api.ProviderSpec{Name: "gcp", Type: api.ProviderGCP, Project: gce.Project, Endpoint: emulator.URL, Credential: read(t, emulator.CredentialsFile)}
	addAndRemove(t, spec)
	for _, credential := range []string{
		emulator.CredentialsFile,
		`{"type": "external_account", "credential_source": {"file": "token"}}`,
		`{"type": "service_account", "Type": "impersonated_service_account"}`,
	} {
		spec.Credential = credential
		wantRefused(t, spec, "JSON key of a service account")
	}
}

// The manager has no registry, so that a missing guard could not start a check.
func TestUnsafeSpecsAreRefused(t *testing.T) {
	const endpoint = "http://127.0.0.1:1"
	for want, spec := range map[string]api.ProviderSpec{
		"machineCredentials excludes": {Name: "a", Type: api.ProviderEC2, MachineCredentials: true, Endpoint: endpoint},
		"credential is missing":       {Name: "a", Type: api.ProviderGCP, Credential: " \n", Endpoint: endpoint},
		"only aws_access_key_id":      {Name: "a", Type: api.ProviderEC2, Credential: "[default]\ncredential_process = true\n"},
		"and its secret":              {Name: "a", Type: api.ProviderEC2, AccessKeyID: "A", Credential: "b\nrole_arn = c"},
		"one profile":                 {Name: "a", Type: api.ProviderEC2, Credential: "[a]\naws_access_key_id = A\n[b]\naws_access_key_id = B"},
		"has no setting region":       {Name: "a", Type: api.ProviderHetzner, Credential: "t", Region: "eu-west-1"},
		"addresses is required":       {Name: "a", Type: api.ProviderOwn},
		"the name must":               {Name: "../a", Type: api.ProviderOwn, Addresses: loopback},
	} {
		if _, err := new(provider.FileManager).Add(t.Context(), spec); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: error = %v, want %q", spec, err, want)
		}
	}
}

func TestAnAddressThatTheMachineLacksIsRefused(t *testing.T) {
	wantRefused(t, api.ProviderSpec{Name: "own", Type: api.ProviderOwn, Addresses: []string{"203.0.113.14"}}, "ip address add")
}

func TestACredentialOfTheUserIsRetained(t *testing.T) {
	m := newManager(t)
	_, err := m.Add(t.Context(), hetznerSpec(t, fakehetzner.Token))
	check(t, err)
	own := filepath.Join(m.StateDir, "hetzner.token")
	text := strings.Replace(read(t, m.Path), credentials(m)[0], own, 1)
	check(t, errors.Join(os.WriteFile(own, []byte("revoked"), 0o600), os.WriteFile(m.Path, []byte(text), 0o600)))
	m.Registry.Reload()
	change, err := m.Remove(t.Context(), "cloud", false)
	if err != nil || read(t, own) != "revoked" || len(change.Warnings) != 1 {
		t.Errorf("removal = %+v, %v; want a warning that the instances cannot be listed", change, err)
	}
}

func TestTheChartGetsValuesWithoutTheCredential(t *testing.T) {
	_, err := new(provider.FileManager).Add(t.Context(), api.ProviderSpec{Name: "cloud", Type: api.ProviderHetzner, Credential: "token"})
	const want = `providers:
  - name: cloud
    type: hetzner
    hetzner:
      tokenFile: /mnt/cloud/credential
      locations: [fsn1, nbg1, hel1]
worker:
  volumes: [{name: "cloud", secret: {secretName: "cloud"}}]
  volumeMounts: [{name: "cloud", mountPath: /mnt/cloud}]
`
	if owned, ok := errors.AsType[*api.ChartOwned](err); !ok || owned.Values != want {
		t.Errorf("error = %#v, want the values\n%s", err, want)
	}
}

func TestARevokedCredentialIsReplaced(t *testing.T) {
	m := newManager(t)
	_, err := m.Add(t.Context(), hetznerSpec(t, fakehetzner.Token))
	check(t, err)
	revoked := credentials(m)[0]
	check(t, os.WriteFile(revoked, []byte("revoked"), 0o600))
	before := read(t, m.Path)
	replacement := api.ProviderSpec{Name: "cloud", Type: api.ProviderHetzner, Credential: fakehetzner.Token, ReplaceCredential: true}
	_, err = m.Add(t.Context(), replacement)
	check(t, err)
	stored := credentials(m)
	if len(stored) != 1 || read(t, stored[0]) != fakehetzner.Token || read(t, m.Path) != strings.Replace(before, revoked, stored[0], 1) {
		t.Errorf("the credentials are %v, and the file is:\n%s", stored, read(t, m.Path))
	}

	// The fake cloud has no instances, like another project.
	proxy := &crawl.Proxy{Status: crawl.ProxyStatus{IP: "192.0.2.1", Instances: []crawl.InstanceRecord{{Provider: "cloud"}}}}
	proxy.Name = "running"
	check(t, m.Live.(client.Client).Create(t.Context(), proxy))
	if _, err = m.Add(t.Context(), replacement); err == nil || !strings.Contains(err.Error(), "same account") || !slices.Equal(credentials(m), stored) {
		t.Errorf("error = %v, and the credentials are %v; want a refusal and %v", err, credentials(m), stored)
	}
}

func TestAProviderIsChangedInPlace(t *testing.T) {
	m := newManager(t)
	_, err := m.Add(t.Context(), hetznerSpec(t, fakehetzner.Token))
	check(t, err)

	before := read(t, m.Path)

	for want, settings := range map[string]api.ProviderSettings{
		"at least one setting":   {},
		"failed its check":       {Locations: []string{"zzz9"}},
		"has no setting subnets": {Subnets: []string{"subnet-1"}},
		"addresses is required":  {Addresses: []string{}},
	} {
		if _, err := m.Set(t.Context(), "cloud", settings); err == nil || !strings.Contains(err.Error(), want) || read(t, m.Path) != before {
			t.Errorf("%+v: error = %v, want %q and an unchanged file", settings, err, want)
		}
	}

	_, err = m.Set(t.Context(), "cloud", api.ProviderSettings{Locations: []string{"nbg1"}, AllowedClients: []string{"127.0.0.2"}})
	check(t, err)

	all, err := m.List(t.Context())
	check(t, err)

	want := api.ProviderSettings{Locations: []string{"nbg1"}, AllowedClients: []string{"127.0.0.2/32"}}
	if !reflect.DeepEqual(all[0].Settings, want) || len(credentials(m)) != 1 || !strings.Contains(read(t, m.Path), credentials(m)[0]) {
		t.Errorf("settings = %+v, want %+v and the same credential in:\n%s", all[0].Settings, want, read(t, m.Path))
	}
}

func TestACloudTakesAllowDestinationsButNotLoopback(t *testing.T) {
	m := newManager(t)
	spec := hetznerSpec(t, fakehetzner.Token)
	spec.AllowDestinations = []string{"10.1.2.3"}
	_, err := m.Add(t.Context(), spec)
	check(t, err)

	_, err = m.Set(t.Context(), "cloud", api.ProviderSettings{AllowDestinations: []string{"127.0.0.1"}})
	if err == nil || !strings.Contains(err.Error(), "always denies") || !strings.Contains(read(t, m.Path), "allowDestinations: [10.1.2.3]") {
		t.Errorf("error = %v, want a refusal and the first list in:\n%s", err, read(t, m.Path))
	}
}

func TestAProviderWithAnEmptyBlockIsNotChanged(t *testing.T) {
	m := newManager(t)
	check(t, os.WriteFile(m.Path, []byte("providers:\n  - name: squid\n    type: kubernetes\n    kubernetes:\n"), 0o600))

	registry, err := provider.Load(m.Path, provider.NamesOnly("kubernetes"), slog.New(slog.DiscardHandler))
	check(t, err)

	m.Registry = registry
	if _, err := m.Set(t.Context(), "squid", api.ProviderSettings{AllowDestinations: []string{"10.1.2.3"}}); err == nil || !strings.Contains(err.Error(), "edit the providers file") {
		t.Errorf("error = %v, want a refusal with its remedy", err)
	}
}
