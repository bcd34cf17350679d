package source_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	testingclock "k8s.io/utils/clock/testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/charts/registrylogin"
	"example.com/fairlead/internal/addons/render/rendertest"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/fetch"
)

var cloudHosts = map[addons.RegistryProvider]string{"aws": hostECR, "gcp": hostArtifactRegistry, "azure": hostACR}

// cloudFixture is a fixture with a workload identity, for which every host is a stand-in on loopback.
type cloudFixture struct {
	*fixture

	clouds *clouds
	clock  *testingclock.FakeClock
}

func newCloudFixture(t *testing.T) *cloudFixture {
	t.Helper()
	w := &cloudFixture{fixture: newFixture(t), clock: testingclock.NewFakeClock(time.Now())}
	w.charts.serve(t, "1.0.0", configMapText("shop", "{a: b}"))
	w.clouds = &clouds{Now: w.clock.Now, Lifetime: time.Hour, Chart: w.charts.files["/shop.tgz"]}

	plain := httptest.NewServer(w.clouds)
	secure := httptest.NewTLSServer(w.clouds)
	t.Cleanup(plain.Close)
	t.Cleanup(secure.Close)

	tokenFile := filepath.Join(t.TempDir(), "token")
	w.must(os.WriteFile(tokenFile, []byte(serviceAccountToken), 0o600))

	for name, value := range cloudEnvironment(plain.Listener.Addr().String(), tokenFile) {
		t.Setenv(name, value)
	}

	transport := &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, secure.Listener.Addr().String())
		},
	}
	t.Cleanup(transport.CloseIdleConnections)
	w.Charts.Transport = transport
	w.Identity = registrylogin.New(transport, w.clock.Now)

	return w
}

func (w *cloudFixture) private(provider addons.RegistryProvider) *addons.Addon {
	return w.shop(func(s *addons.AddonSpec) {
		s.Source.Helm = &addons.HelmSource{Repo: "oci://" + cloudHosts[provider] + "/charts", Chart: "shop", Version: "1.0.0", Provider: provider}
	})
}

func (w *cloudFixture) wantIssued(want int) {
	w.t.Helper()

	if got := w.clouds.Issued(); got != want {
		w.t.Fatalf("%d logins were issued, want %d", got, want)
	}
}

// answer makes the requests that match fail with a status and a body.
func (w *cloudFixture) answer(matches func(*http.Request) bool, status int, body string) {
	w.clouds.Intercept = func(out http.ResponseWriter, r *http.Request) bool {
		if matches(r) {
			http.Error(out, body, status)
		}
		return matches(r)
	}
}

// isForIdentity matches the first request of each cloud's exchange.
func isForIdentity(r *http.Request) bool {
	return r.TLS == nil && !strings.HasSuffix(r.URL.Path, "project-id") || strings.HasPrefix(r.Host, "login.")
}

func forEachCloud(t *testing.T, test func(*testing.T, *cloudFixture, *addons.Addon)) {
	for provider := range cloudHosts {
		t.Run(string(provider), func(t *testing.T) {
			w := newCloudFixture(t)
			test(t, w, w.private(provider))
		})
	}
}

func TestAChartRendersAcrossExpiriesOfItsToken(t *testing.T) {
	forEachCloud(t, func(t *testing.T, w *cloudFixture, a *addons.Addon) {
		a.Spec.Source.Helm.Version = "1.x" // a range is never answered from the cache
		first := w.mustRender(a)

		for _, step := range []struct {
			wait   time.Duration
			issued int
		}{{29 * time.Minute, 1}, {2 * time.Minute, 2}, {61 * time.Minute, 3}, {61 * time.Minute, 4}} {
			w.clock.Step(step.wait)
			got := w.mustRender(a, first.Render)
			w.wantIssued(step.issued)

			if got.Known != 0 || got.Content != first.Content || got.Definition != first.Definition {
				t.Errorf("login %d changes the render", step.issued)
			}
		}

		w.clock.Step(time.Minute)
		w.clouds.Revoke()
		w.mustRender(a)
		w.wantIssued(5)
	})
}

func TestAnOutageOfTheTokenServiceLeavesAChartRendered(t *testing.T) {
	forEachCloud(t, func(t *testing.T, w *cloudFixture, pinned *addons.Addon) {
		ranged := pinned.DeepCopy()
		ranged.Spec.Source.Helm.Version = "1.x"
		w.mustRender(pinned)

		// Google's library would retry a 5xx or a 429 with real pauses.
		status := http.StatusServiceUnavailable
		if pinned.Spec.Source.Helm.Provider == "gcp" {
			status = http.StatusRequestTimeout
		}
		w.answer(isForIdentity, status, "unavailable")
		w.clock.Step(45 * time.Minute)
		w.mustRender(ranged)

		w.clock.Step(time.Hour)
		w.mustRender(pinned)

		if err := w.renderError(ranged, []string{"log in with the worker's"}); !errors.Is(err, fetch.ErrTemporary) {
			t.Errorf("the error is not temporary: %v", err)
		}

		w.answer(isForIdentity, http.StatusForbidden, "denied")
		w.clock.Step(time.Minute)
		w.wantPermanentError(pinned, "log in with the worker's", "403")

		w.clouds.Intercept = nil
		w.clock.Step(time.Minute)
		w.mustRender(ranged)
	})
}

func TestARefusedIdentityLogsInOnceMoreAndQuotesTheRegistry(t *testing.T) {
	forEachCloud(t, func(t *testing.T, w *cloudFixture, a *addons.Addon) {
		w.mustRender(a)
		w.clock.Step(time.Minute)
		w.clouds.Intercept = func(out http.ResponseWriter, r *http.Request) bool {
			_, password, _ := r.BasicAuth()

			refuses := strings.Contains(r.URL.Path, "/manifests/") && r.Header.Get("Authorization") != ""
			if refuses {
				echo := fmt.Sprintf(`no pull for %s %s \u001b[2J`, r.Header.Get("Authorization"), password) + strings.Repeat("x", 5000)
				http.Error(out, `{"errors":[{"code":"DENIED","message":"`+echo+`"}]}`, http.StatusForbidden)
			}

			return refuses
		}

		got := w.renderError(a, []string{"refuses the worker's identity", `the registry says "no pull for`}).Error()
		if strings.Contains(got, tokenMarker) || strings.Contains(got, "QVdTO") || strings.Contains(got, "\x1b") || len(got) > 1000 {
			t.Errorf("the error has a token or an escape, or is too long: %q", got)
		}
		w.wantIssued(2)
	})
}

func TestAnExpiredSecretQuotesTheRegistry(t *testing.T) {
	w := newCloudFixture(t)
	r := newRepo(t)
	w.create("{apiVersion: v1, kind: Secret, metadata: {name: ecr, namespace: " + w.Namespace + "}, stringData: {username: AWS, password: " + canary + "}}")
	r.commit(map[string]string{"app/kustomization.yaml": "helmCharts: [{name: shop, version: 1.0.0, repo: 'oci://" + hostECR + "'}]"})

	chart := w.private("aws")
	chart.Spec.Source.Helm.Provider = ""
	chart.Spec.Source.Helm.CredentialsSecretRef = &addons.SecretRef{Name: "ecr"}
	w.wantPermanentError(chart, "403", "Your authorization token has expired")

	folder := r.addon("app")
	folder.Spec.Source.Git.Dependencies = &addons.ChartDependencies{Credentials: []addons.ChartCredentials{{Repo: "oci://" + hostECR, SecretRef: addons.SecretRef{Name: "ecr"}}}}
	w.wantPermanentError(folder, "403", "Your authorization token has expired")
}

func TestATokenStaysWithItsRegistry(t *testing.T) {
	for name, c := range map[string]struct {
		path, header, value string
		status              int
		want                string
	}{
		"a realm":                  {"/manifests/", "WWW-Authenticate", `Bearer realm="https://other.example/token"`, http.StatusUnauthorized, "refusing to send the worker's token"},
		"a redirected exchange":    {"/oauth2/exchange", "Location", "https://other.example/", http.StatusTemporaryRedirect, "HTTP 307"},
		"a redirected realm":       {"/oauth2/token", "Location", "https://other.example/", http.StatusTemporaryRedirect, "other.example"},
		"a redirected Entra token": {"/v2.0/token", "Location", "https://other.example/", http.StatusTemporaryRedirect, "HTTP 307"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newCloudFixture(t)
			w.clouds.Intercept = func(out http.ResponseWriter, r *http.Request) bool {
				if r.Host == "other.example" && (r.Header.Get("Authorization") != "" || r.ContentLength > 0) {
					t.Errorf("%s %s has a token", r.Method, r.Host)
				}

				matches := strings.Contains(r.URL.Path, c.path)
				if matches {
					out.Header().Set(c.header, c.value)
					out.WriteHeader(c.status)
				}

				return matches
			}
			w.wantPermanentError(w.private("azure"), c.want)
		})
	}
}

func TestOnlyTheWorkerUsesTheIdentityForAnUnconfinedAddon(t *testing.T) {
	w := newCloudFixture(t)
	a := w.private("aws")

	preview := &source.Preview{Sources: w.Sources, Merged: []*addons.Addon{a}}

	const skipped = "only the worker has that identity"
	if _, err := preview.Next(t.Context(), a, nil, nil); err == nil || !strings.Contains(fmt.Sprint(preview.Unknown), skipped) {
		t.Errorf("the preview gives error %v and lacks %q, want it to lack the identity", err, preview.Unknown)
	}

	offline := &source.Offline{Charts: w.Charts, Renderer: rendertest.InProcess{}}
	if out, _ := offline.Render(t.Context(), a, nil); !strings.Contains(fmt.Sprint(out.Warnings), "trying without credentials") {
		t.Errorf("an offline render warns %q, want that it has no credentials", out.Warnings)
	}

	elsewhere := w.private("aws")
	elsewhere.Spec.Source.Helm.Repo = "oci://" + hostACR
	w.wantPermanentError(elsewhere, "requires a registry of that cloud")
	w.wantIssued(0)

	w.mustRender(a)

	if newest, err := w.Newest(t.Context(), a); err != nil || newest.Stable != "1.0.0" {
		t.Errorf("Newest = %v, %v; want the version 1.0.0", newest, err)
	}

	const confined = "an add-on with serviceAccountRef cannot use the worker's identity"

	a.Spec.ServiceAccountRef = &addons.ServiceAccountRef{Namespace: w.Namespace, Name: "team"}
	w.wantPermanentError(a, confined)

	if _, err := w.Newest(t.Context(), a); err == nil || !strings.Contains(err.Error(), confined) {
		t.Errorf("Newest gives error %v, want %q", err, confined)
	}

	if _, err := w.Secrets(t.Context(), a); err != nil {
		t.Errorf("the refusal would block an uninstall: %v", err)
	}
}

func TestDependenciesUseTheIdentity(t *testing.T) {
	w := newCloudFixture(t)
	r := newRepo(t)
	const repo = "oci://" + hostArtifactRegistry + "/project"
	r.commit(map[string]string{
		"chart/Chart.yaml":       "{apiVersion: v2, name: top, version: 1.0.0, dependencies: [{name: shop, version: 1.0.0, repository: '" + repo + "'}]}",
		"app/kustomization.yaml": "helmCharts: [{name: shop, version: 1.0.0, repo: '" + repo + "'}]",
	})

	for _, folder := range []string{"chart", "app"} {
		a := r.addon(folder)
		w.wantPermanentError(a, "401")

		a.Spec.Source.Git.Dependencies = &addons.ChartDependencies{Credentials: []addons.ChartCredentials{{Repo: repo, Provider: "gcp"}}}
		if got := ids(w.mustRender(a).Set); len(got) != 1 {
			t.Errorf("%s renders %v, want the ConfigMap", folder, got)
		}

		a.Spec.ServiceAccountRef = &addons.ServiceAccountRef{Namespace: w.Namespace, Name: "team"}
		w.wantPermanentError(a, "cannot use the worker's identity")
	}
	w.wantIssued(1)
}

func TestReplacingASecretWithAProviderReusesTheRender(t *testing.T) {
	w := newCloudFixture(t)
	a := w.private("aws")
	withProvider := w.mustRender(a)

	login, err := w.Identity.Issuer("aws").Login(t.Context(), hostECR, fetch.Credentials{})
	w.must(err)
	w.secret("ecr", ".dockerconfigjson", fmt.Sprintf(`{"auths":{%q:{"username":"AWS","password":%q}}}`, hostECR, login.Password))
	a.Spec.Source.Helm.Provider = ""
	a.Spec.Source.Helm.CredentialsSecretRef = &addons.SecretRef{Name: "ecr"}

	if got := w.mustRender(a, withProvider.Render); got.Known != 0 || got.Content != withProvider.Content || got.Definition != withProvider.Definition {
		t.Errorf("the render differs: %+v, want %+v", got, withProvider)
	}
}

func TestConcurrentLoginsShareOneExchange(t *testing.T) {
	w := newCloudFixture(t)

	var all sync.WaitGroup
	for range 20 {
		all.Go(func() {
			if _, err := w.Identity.Issuer("azure").Login(t.Context(), hostACR, fetch.Credentials{}); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	w.wantIssued(1)
}

func TestErrorsOfSTSAreTemporaryIfTheSDKRetriesThem(t *testing.T) {
	w := newCloudFixture(t)

	for code, want := range map[string]error{
		"InvalidIdentityToken": fetch.ErrTemporary, "IDPCommunicationError": fetch.ErrTemporary, "AccessDenied": fetch.ErrPermanent,
	} {
		w.answer(isForIdentity, http.StatusBadRequest, "<ErrorResponse><Error><Code>"+code+"</Code></Error></ErrorResponse>")
		w.clock.Step(time.Minute)

		_, err := w.Identity.Issuer("aws").Login(t.Context(), hostECR, fetch.Credentials{})
		if !errors.Is(err, want) || !strings.Contains(err.Error(), code) {
			t.Errorf("error = %v, want %s as a %v", err, code, want)
		}
	}
}

func TestAChartRendersFromARegionalEndpointOfACR(t *testing.T) {
	w := newCloudFixture(t)
	a := w.private("azure")
	a.Spec.Source.Helm.Repo = "oci://" + hostRegionalACR + "/charts"

	w.mustRender(a)
	w.wantIssued(1)
}

func TestEachKindOfECRHostHasItsOwnAPI(t *testing.T) {
	w := newCloudFixture(t)

	var requested atomic.Value
	w.answer(func(r *http.Request) bool {
		requested.Store(r.Host)
		return r.TLS != nil
	}, http.StatusBadRequest, `{"__type":"ThrottlingException"}`)

	var got []string
	for _, host := range []string{
		".ecr.cn-north-1.amazonaws.com.cn", ".ecr-fips.us-gov-west-1.amazonaws.com", "-ecr.eu-west-1.on.aws", "-ecr.cn-north-1.on.amazonwebservices.com.cn",
		".ecr.eusc-de-east-1.amazonaws.eu", ".ecr.us-iso-east-1.c2s.ic.gov",
	} {
		if _, err := w.Identity.Issuer("aws").Login(t.Context(), "123456789012.dkr"+host, fetch.Credentials{}); !errors.Is(err, fetch.ErrTemporary) {
			t.Errorf("%s: error %v, want a temporary one", host, err)
		}
		got = append(got, fmt.Sprint(requested.Load()))
	}

	want := []string{
		"api.ecr.cn-north-1.amazonaws.com.cn", "api.ecr-fips.us-gov-west-1.amazonaws.com", "ecr.eu-west-1.api.aws", "ecr.cn-north-1.api.amazonwebservices.com.cn",
		"api.ecr.eusc-de-east-1.amazonaws.eu", "api.ecr.us-iso-east-1.c2s.ic.gov",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the APIs are %q, want %q", got, want)
	}
}
