package connect

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"example.com/fairlead/cmd/cli"
)

const gatewayService = "http://fairlead-gateway.crawl.svc:8091"

func TestPlaintextNeedsNoFlagOnlyFromAPodToAService(t *testing.T) {
	for host, isService := range map[string]bool{
		"api.crawl.svc": true, "api.crawl.svc.cluster.local": true, "api.crawl.svc.example": false, "api.crawl": false, "10.0.0.1": false,
	} {
		for _, pod := range []string{"", "set"} {
			t.Setenv("KUBERNETES_SERVICE_HOST", pod)

			if _, err := new(options).checkURL("the API", "http://"+host); (err == nil) != (isService && pod != "") {
				t.Errorf("%s, KUBERNETES_SERVICE_HOST=%s: error = %v", host, pod, err)
			}
		}
	}
}

func TestTheGatewaysServiceIsUsedOnlyBesideTheAPIs(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "set")

	for api, want := range map[string]string{
		"fairlead-api.crawl.svc:8090": gatewayService + " <nil>",
		"ingress.example":             "run `kubectl -n crawl port-forward service/fairlead-gateway 8091` and pass --gateway http://127.0.0.1:8091",
	} {
		g := &remote{}

		err := new(options).locate(t.Context(), g, &url.URL{Host: api}, gatewayService)
		if got := fmt.Sprint(g.url, err); !strings.Contains(got, want) {
			t.Errorf("API at %s: got %q, want %q", api, got, want)
		}
	}
}

func TestAPortForwardIsCheckedWithoutTheToken(t *testing.T) {
	for refusal, want := range map[string]string{"unauthorized": "<nil>", "": "kubectl -n crawl port-forward service/fairlead-gateway"} {
		program := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if got := r.Header.Get("Proxy-Authorization"); got != (&remote{user: "any"}).authorization("") {
				t.Errorf("login = %q, want no token", got)
			}

			w.Header().Set("Fairlead-Error", refusal)
			w.WriteHeader(http.StatusProxyAuthRequired)
		}))
		t.Cleanup(program.Close)

		g := &remote{tls: &tls.Config{MinVersion: tls.VersionTLS12}, token: "secret"}
		api := &url.URL{Host: fmt.Sprint("127.0.0.1:", addressOf(program.Listener.Addr()).Port()-1)}

		if err := new(options).locate(t.Context(), g, api, gatewayService); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("Fairlead-Error %q: error = %v, want %q", refusal, err, want)
		}

		if g.url.String() != program.URL || g.tls.ServerName != "fairlead-gateway.crawl.svc" {
			t.Errorf("gateway = %s as %q, want %s with the Service's name", g.url, g.tls.ServerName, program.URL)
		}
	}
}

func TestOneMessageNamesAllThatIsMissing(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "")

	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"url": "`+apiOnAnyAddress(t)+`", "opaque": true}`)
	}))
	defer api.Close()

	for o, wanted := range map[*options]string{
		{Connection: cli.Connection{URL: apiOnAnyAddress(t)}}:                         "--token-file --allow-plaintext",
		{Connection: cli.Connection{URL: api.URL, TokenFile: writeFile(t, "secret")}}: "--allow-plaintext --opaque gateway.intercept.caSecret",
	} {
		_, err := o.findGateway(t.Context())
		for want := range strings.FieldsSeq(wanted) {
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("error = %v, want it to name %s", err, want)
			}
		}
	}
}

// apiOnAnyAddress returns the URL of a local server that does not look like loopback.
func apiOnAnyAddress(t *testing.T) string {
	return strings.Replace(apiNaming(t, ""), "127.0.0.1", "0.0.0.0", 1)
}
