//go:build soak

package addons_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/cert"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
)

// A seed mostly waits, so several run at once.
const bootstrapSeeds, concurrentBootstraps = 10, 5

var bootstrapAddons = []string{
	"api", "certificates", "certs", "configs", "controllers", "flux-system", "gateway-api", "mail", "policies", "policy", "shop", "traefik", "web",
}

// bootstrapObjects are the names, by resource, of what the repository and its operators create. Flux is not among them.
var bootstrapObjects = map[string]string{
	"namespaces.v1.":                              "edge flux-system mail operators shop",
	"configmaps.v1.":                              "flux-system/settings",
	"secrets.v1.":                                 "edge/site mail/mail",
	deploymentResource:                            "edge/traefik operators/certs operators/policy shop/api shop/web",
	certificateResource:                           "edge/site mail/mail",
	templateResource:                              "requiredlabels",
	"requiredlabels.v1.constraints.example":       "owner",
	"gatewayclasses.v1.gateway.networking.k8s.io": "traefik",
	"gateways.v1.gateway.networking.k8s.io":       "edge/edge",
	"httproutes.v1.gateway.networking.k8s.io":     "edge/traefik shop/api shop/web",
	crdResource: "backendtlspolicies.gateway.networking.k8s.io certificates.certs.example gatewayclasses.gateway.networking.k8s.io " +
		"gateways.gateway.networking.k8s.io grpcroutes.gateway.networking.k8s.io httproutes.gateway.networking.k8s.io " +
		"referencegrants.gateway.networking.k8s.io requiredlabels.constraints.example templates.policy.example tlsroutes.gateway.networking.k8s.io",
}

// TestSoakEmptyClusterConverges imports a Flux repository, and installs the result in an empty cluster for each seed.
// testdata/bootstrap/cluster/apps.yaml says what each app lacks at first.
func TestSoakEmptyClusterConverges(t *testing.T) {
	repo := importFluxRepository(t)
	results := make([]map[string]any, bootstrapSeeds)
	slots := make(chan struct{}, concurrentBootstraps)

	var running sync.WaitGroup

	for seed := range results {
		slots <- struct{}{}

		running.Go(func() {
			defer func() { <-slots }()

			t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
				b := newBootstrap(t, repo, seed)
				b.commitDefinitions()
				b.until("every add-on is Ready", func() bool { return b.all(bootstrapAddons, (*addons.AddonStatus).Ready) })
				b.checkRoutes()
				results[seed] = b.checkObjects()
				b.checkNotifications()
			})
		})
	}

	running.Wait()

	first := slices.IndexFunc(results, func(objects map[string]any) bool { return objects != nil })
	for seed, objects := range results {
		if objects != nil && !cmp.Equal(results[first], objects) {
			t.Errorf("the objects differ (-seed %d +seed %d):\n%s", first, seed, cmp.Diff(results[first], objects))
		}
	}
}

// importedRepository is what all seeds share.
type importedRepository struct {
	// dir is a git repository. The definitions are in its folder addons, and are not committed.
	dir                 string
	httpPort, httpsPort int
	certificate, key    []byte
	// starting lets one API server start at a time.
	starting sync.Mutex
}

func importFluxRepository(t *testing.T) *importedRepository {
	e := env{T: t, home: t.TempDir()}
	certificate, key, err := cert.GenerateSelfSignedCertKey("*.fleet.example", nil, nil)
	e.must(err)

	r := &importedRepository{dir: t.TempDir(), httpPort: freePort(t), httpsPort: freePort(t), certificate: certificate, key: key}
	e.must(os.CopyFS(r.dir, os.DirFS("testdata/bootstrap")))
	e.must(os.WriteFile(filepath.Join(r.dir, "cluster/settings.yaml"), fmt.Appendf(nil, `apiVersion: v1
kind: ConfigMap
metadata: {name: settings, namespace: flux-system}
data: {DOMAIN: fleet.example, HTTP_PORT: "%d", HTTPS_PORT: "%d"}
`, r.httpPort, r.httpsPort), 0o600))
	e.run("git", "init", "-b", "main", r.dir)
	e.run("git", "-C", r.dir, "remote", "add", "origin", "https://git.example/fleet")
	e.commit(r.dir)

	report, err := e.command(localtest.Fairlead(t), "addon", "import", "-f", r.dir, "--out", filepath.Join(r.dir, "addons")).CombinedOutput()
	if want := fmt.Sprintf("\n%d ready, 0 blocked", len(bootstrapAddons)); err != nil || !strings.Contains(string(report), want) {
		t.Fatalf("import: %v, want %q in:\n%s", err, want, report)
	}

	return r
}

// commitDefinitions connects the cluster to git. Seed 0 finds all definitions there, as a rebuilt cluster does.
// The others choose which add-ons win that race, by committing the definitions in groups.
func (b *bootstrap) commitDefinitions() {
	dir := b.TempDir()
	b.must(os.CopyFS(dir, os.DirFS(b.repo.dir)))

	order := slices.Clone(bootstrapAddons)
	b.random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })

	groups := slices.Collect(slices.Chunk(order, 3+b.random.IntN(4)))
	chartFirst := b.seed%3 == 1

	switch {
	case b.seed == 0:
		groups = [][]string{order}
	case chartFirst: // few orders would have Traefik's chart install its CRD before the folder does
		order = slices.DeleteFunc(order, func(name string) bool { return name == "gateway-api" })
		groups = append(slices.Collect(slices.Chunk(order, 4)), []string{"gateway-api"})
	}

	for i, names := range groups {
		if chartFirst && i == len(groups)-1 {
			b.until("Traefik's chart is installed", func() bool { return b.statuses["traefik"].Phase == addons.PhaseSynced })
		}

		for _, name := range names {
			b.run("git", "-C", dir, "add", "addons/"+name+".yaml")
		}

		b.run("git", "-C", dir, "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "Add definitions")
		b.record("git", fmt.Sprint("committed ", names))

		if i == 0 {
			spec := addons.GitSyncSpec{Repo: dir, Interval: &metav1.Duration{Duration: 3 * time.Second}}
			b.must(b.client.Create(b.Context(), &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "main"}, Spec: spec}))
		}

		b.until("the new add-ons are reconciled", func() bool { return b.all(names, func(s *addons.AddonStatus) bool { return s.Phase != "" }) })
	}
}

// checkRoutes waits until Traefik serves each route, with the issued certificate.
func (b *bootstrap) checkRoutes() {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(b.repo.certificate)

	for _, host := range []string{"traefik.fleet.example", "web.fleet.example", "api.fleet.example"} {
		transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: host, MinVersion: tls.VersionTLS12}}
		request, err := http.NewRequestWithContext(b.Context(), http.MethodGet, fmt.Sprintf("https://%s:%d", b.address(), b.repo.httpsPort), nil)
		b.must(err)
		request.Host = host

		b.until(host+" is served", func() bool {
			response, err := transport.RoundTrip(request)
			if err != nil {
				b.record(host, err.Error())
				return false
			}

			b.must(response.Body.Close())
			b.record(host, response.Status)

			return response.StatusCode == http.StatusFound
		})
	}
}

// checkObjects compares the names of the new objects with bootstrapObjects. It returns the objects, without the
// fields that differ between any two clusters.
func (b *bootstrap) checkObjects() map[string]any {
	objects := map[string]any{}
	names := map[string]string{}

	for resource := range bootstrapObjects {
		found := b.list(resource)
		for name, o := range found {
			if b.initial[o.GetUID()] || o.GetNamespace() == "fairlead-system" || strings.HasPrefix(name, "kube-") || name == "default" {
				delete(found, name)
				continue
			}

			delete(o.Object, "status")
			o.Object["metadata"] = map[string]any{"labels": o.GetLabels(), "annotations": o.GetAnnotations()}
			objects[resource+" "+name] = o.Object
		}

		names[resource] = strings.Join(slices.Sorted(maps.Keys(found)), " ")
	}

	if diff := cmp.Diff(bootstrapObjects, names); diff != "" {
		b.Errorf("objects (-want +got):\n%s", diff)
	}

	return objects
}

// checkNotifications shows that a failure would have reached the receiver, by adding an add-on that cannot be rendered.
func (b *bootstrap) checkNotifications() {
	spec := addons.AddonSpec{Namespace: "default", Source: addons.AddonSource{Git: &addons.GitSource{Repo: b.repo.dir, Path: "absent"}}}
	b.must(b.client.Create(b.Context(), &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: brokenAddon}, Spec: spec}))
	b.until("the broken add-on is reported", b.brokenReported.Load)
}
