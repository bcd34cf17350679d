package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// apiCacheTimeout is how long the API's cache may take to see a proxy on a busy machine.
const apiCacheTimeout = 2 * time.Minute

// kubectl runs a kubectl command that must succeed, and returns its output.
func (s *stack) kubectl(args ...string) string {
	s.t.Helper()
	cmd := exec.Command(localtest.Program(s.t, "kubectl"), append([]string{"--kubeconfig", s.kubeconfig}, args...)...) // #nosec G204 -- built by make
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("kubectl %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// fairlead runs a CLI command with the operator token. The command must succeed.
func (s *stack) fairlead(args ...string) string {
	s.t.Helper()
	out, err := s.tryFairlead(args...)
	if err != nil {
		s.t.Fatalf("fairlead %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

func (s *stack) tryFairlead(args ...string) (string, error) {
	cmd := exec.Command(program, args...) // #nosec G204 -- the program under test
	cmd.Env = append(os.Environ(), "FAIRLEAD_API_URL="+s.http, "FAIRLEAD_TOKEN_FILE="+filepath.Join(s.dir, "operator.token"))
	cmd.Env = append(cmd.Env, s.env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// apply applies a manifest after text replacements. changes holds old, new pairs.
func (s *stack) apply(file string, changes ...string) {
	s.t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		s.t.Fatal(err)
	}
	text := string(data)
	for i := 0; i < len(changes); i += 2 {
		if !strings.Contains(text, changes[i]) {
			s.t.Fatalf("%s does not have %q", file, changes[i])
		}
		text = strings.ReplaceAll(text, changes[i], changes[i+1])
	}
	changed := filepath.Join(s.t.TempDir(), filepath.Base(file))
	if err := os.WriteFile(changed, []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
	s.kubectl("apply", "-f", changed)
}

// acquire leases a proxy. It retries on 409, because the API may see a Proxy become Ready later than kubectl
// does.
func (s *stack) acquire(request string) (id string, proxy *url.URL) {
	s.t.Helper()
	var granted struct {
		LeaseID string
		Proxy   struct {
			Scheme, Host, Username, Password string
			Port                             int
		}
	}
	eventually.Sees(s.t, "a lease", apiCacheTimeout, func() (bool, string) {
		code, data := s.request(http.MethodPost, "/v1/leases", request)
		if code == http.StatusConflict {
			return false, string(data)
		}
		if err := json.Unmarshal(data, &granted); err != nil || code != http.StatusCreated {
			s.t.Fatalf("lease answered %d %s: %v", code, data, err)
		}
		return true, ""
	})
	proxy = &url.URL{Scheme: granted.Proxy.Scheme, Host: fmt.Sprintf("%s:%d", granted.Proxy.Host, granted.Proxy.Port)}
	if granted.Proxy.Username != "" {
		proxy.User = url.UserPassword(granted.Proxy.Username, granted.Proxy.Password)
	}
	return granted.LeaseID, proxy
}

func (s *stack) release(lease string) {
	s.t.Helper()
	if code := s.call(http.MethodDelete, "/v1/leases/"+lease, "", nil); code != http.StatusNoContent {
		s.t.Errorf("release answered %d", code)
	}
}

// call sends a request and decodes the response into v, unless v is nil.
func (s *stack) call(method, path, body string, v any) int {
	s.t.Helper()
	code, data := s.request(method, path, body)
	if v != nil {
		if err := json.Unmarshal(data, v); err != nil {
			s.t.Fatalf("%s %s answered %d %s: %v", method, path, code, data, err)
		}
	}
	return code
}

// request calls the HTTP API with the operator token.
func (s *stack) request(method, path, body string) (code int, answer []byte) {
	s.t.Helper()
	token, err := os.ReadFile(filepath.Join(s.dir, "operator.token"))
	if err != nil {
		s.t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(s.t.Context(), method, s.http+path, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		s.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return resp.StatusCode, data
}

// getThrough fetches target through the proxy and returns the body.
func getThrough(t *testing.T, proxy *url.URL, target string) string {
	t.Helper()
	c := &http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(proxy), DisableKeepAlives: true}, Timeout: time.Minute}
	resp, err := c.Get(target)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(data))
}

// gatewayURL returns the gateway's URL with credentials for user. It reads the address from the banner, because
// another stack may have taken the default port.
func (s *stack) gatewayURL(user string) *url.URL {
	banner := regexp.MustCompile(`gateway +http://(\S+)`).FindStringSubmatch(s.out.String())
	token, err := os.ReadFile(filepath.Join(s.dir, "operator.token"))
	if err != nil || banner == nil {
		s.t.Fatalf("no gateway address or token: %v\n%s", err, s.out)
	}
	return &url.URL{Scheme: "http", Host: banner[1], User: url.UserPassword(user, strings.TrimSpace(string(token)))}
}

func (s *stack) createObject(format string, args ...any) {
	s.t.Helper()
	var o unstructured.Unstructured
	if err := yaml.Unmarshal(fmt.Appendf(nil, format, args...), &o); err != nil {
		s.t.Fatal(err)
	}
	if err := s.client().Create(s.t.Context(), &o); err != nil {
		s.t.Fatal(err)
	}
}
