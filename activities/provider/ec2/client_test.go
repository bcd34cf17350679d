package ec2

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/providertest"
)

const identity = `<GetCallerIdentityResponse><GetCallerIdentityResult><Account>111122223333</Account></GetCallerIdentityResult></GetCallerIdentityResponse>`

var someID = provider.ID{Place: "111122223333/eu-west-1a", Name: "proxy-a"}

func build(t *testing.T, clusterID, settings string) *backend {
	t.Helper()
	p, err := Builder(clusterID)("aws", json.RawMessage(settings))
	if err != nil {
		t.Fatal(err)
	}
	return p.(*backend)
}

// scripted returns the URL of a server that gives one answer to every EC2 request, and its number of requests. It
// also puts a dummy key into the environment.
func scripted(t *testing.T, status int, body string) (string, *atomic.Int64) {
	t.Helper()
	missing := filepath.Join(t.TempDir(), "missing")
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "AKIADUMMY", "AWS_SECRET_ACCESS_KEY": "dummy", "AWS_PROFILE": "", "AWS_CONFIG_FILE": missing, "AWS_SHARED_CREDENTIALS_FILE": missing,
	} {
		t.Setenv(name, value)
	}
	var requests atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if r.FormValue("Action") == "GetCallerIdentity" {
			_, _ = fmt.Fprint(w, identity)
			return
		}
		w.WriteHeader(status)
		_, _ = fmt.Fprint(w, body)
	}))
	t.Cleanup(server.Close)
	return server.URL, &requests
}

func TestInvalidSettingsAreNamed(t *testing.T) {
	for settings, want := range map[string]string{
		`{}`:                       "ec2.region must be",
		`{"region": "eu-west-1a"}`: "ec2.region must be",
		`{"region": "cn-north-1"}`: "partition",
		`{"region": "eu-west-1", "allowedClients": ["203.0.113.7"]}`: "ec2.allowedClients",
		`{"region": "eu-west-1", "tags": {"fairlead-uid": "x"}}`:     "reserved",
		`{"region": "eu-west-1", "requestsPerSecond": 0}`:            "ec2.requestsPerSecond",
		`{"region": "eu-west-1", "secretKey": "x"}`:                  "unknown field",
	} {
		if _, err := Builder("")("aws", json.RawMessage(settings)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error = %v, want %q", settings, err, want)
		}
	}
}

func TestAPlaceNamesItsRegion(t *testing.T) {
	for zone, region := range map[string]string{"eu-west-1a": "eu-west-1", "us-gov-west-1b": "us-gov-west-1", "us-west-2-lax-1a": "us-west-2"} {
		if ref, err := locate(provider.ID{Place: "111122223333/" + zone, Name: "a"}); ref != (instanceRef{scope{"111122223333", region}, zone, "a"}) {
			t.Errorf("locate(%s) = %+v, %v", zone, ref, err)
		}
	}
}

func TestCredentialsAreFirstReadByARequest(t *testing.T) {
	url, requests := scripted(t, http.StatusOK, "<DescribeInstancesResponse/>")
	marker := filepath.Join(t.TempDir(), "ran")
	config := filepath.Join(t.TempDir(), "config")
	process := fmt.Sprintf("[profile p]\ncredential_process = touch %s; echo '{\"Version\":1,\"AccessKeyId\":\"AKIADUMMY\",\"SecretAccessKey\":\"dummy\"}'\n", marker)
	if err := os.WriteFile(config, []byte(process), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("AWS_CONFIG_FILE", config)
	b := build(t, providertest.Cluster, fmt.Sprintf(`{"region": "eu-west-1", "profile": "p", "endpoint": %q}`, url))
	if _, err := os.Stat(marker); err == nil || requests.Load() > 0 {
		t.Fatal("building the provider searched for credentials")
	}
	if _, err := b.Get(t.Context(), someID); !errors.Is(err, provider.ErrNotFound) {
		t.Errorf("Get: %v, want not found", err)
	}
	if _, err := os.Stat(marker); err != nil {
		t.Errorf("the profile was not used: %v", err)
	}
}

func TestAnUnusableCredentialsFileIsNotSkipped(t *testing.T) {
	url, requests := scripted(t, http.StatusOK, "<DescribeInstancesResponse/>")
	for content, want := range map[string]string{"": "no such file", "[default]\n": "needs a section [default]", "AKIADUMMY,canary\n": "needs a section [default]"} {
		file := filepath.Join(t.TempDir(), "credentials")
		if content != "" {
			if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		got := build(t, providertest.Cluster, fmt.Sprintf(`{"region": "eu-west-1", "endpoint": %q, "credentialsFile": %q}`, url, file)).Check(t.Context())[0]
		if got.Reason != "InvalidCredentials" || !strings.Contains(got.Message, want) || strings.Contains(got.Message, "canary") || requests.Load() > 0 {
			t.Errorf("%q: Check = %+v after %d requests, want InvalidCredentials with %q", content, got, requests.Load(), want)
		}
	}
}

func TestRepliesAreClassified(t *testing.T) {
	refusal := func(code string) string {
		return "<Response><Errors><Error><Code>" + code + "</Code><Message>m</Message></Error></Errors></Response>"
	}
	for _, tt := range []struct {
		status int
		body   string
		want   error
	}{
		{200, "<html>Sign in to this network</html>", provider.ErrTransient},
		{200, "<DescribeInstancesResponse><reservationSet>", provider.ErrTransient},
		{404, "not found", provider.ErrTransient},
		{503, refusal("Unavailable"), provider.ErrTransient},
		{403, refusal("UnauthorizedOperation"), provider.ErrTransient},
		{400, refusal("RequestExpired"), provider.ErrTransient},
		{400, refusal("PendingVerification"), provider.ErrTransient},
		{500, refusal("InsufficientInstanceCapacity"), provider.ErrQuotaExceeded},
		{400, refusal("VcpuLimitExceeded"), provider.ErrQuotaExceeded},
		{400, refusal("InvalidParameterValue"), provider.ErrPermanent},
	} {
		url, _ := scripted(t, tt.status, tt.body)
		_, err := build(t, providertest.Cluster, fmt.Sprintf(`{"region": "eu-west-1", "endpoint": %q}`, url)).Get(t.Context(), someID)
		if !errors.Is(provider.Class(err), tt.want) {
			t.Errorf("%d %s: Get: %v, want class %v", tt.status, tt.body, err, tt.want)
		}
	}
}
