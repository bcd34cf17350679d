package source_test

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	signer "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// The hosts of the registries.
const (
	hostECR              = "123456789012.dkr.ecr.eu-west-1.amazonaws.com"
	hostArtifactRegistry = "europe-west1-docker.pkg.dev"
	hostACR              = "shop.azurecr.io"
	hostRegionalACR      = "shop.eastus2.geo.azurecr.io"
)

const (
	// serviceAccountToken is the content that the file named in cloudEnvironment must have.
	serviceAccountToken = "projected-service-account-token"
	// tokenMarker is part of every token that the clouds issue.
	tokenMarker = "issued-token-"

	role       = "arn:aws:iam::123456789012:role/fairlead"
	entraToken = tokenMarker + "of-entra"
)

var awsKeys = aws.Credentials{AccessKeyID: "ASIAEXAMPLE", SecretAccessKey: "secret-key", SessionToken: tokenMarker + "of-sts"}

// clouds stands in for the token services and the registries of AWS, Google Cloud and Azure. It follows each cloud's
// documented exchange, and refuses a request that departs from it. Its exported fields may change only while no request is in progress.
type clouds struct {
	Now      func() time.Time
	Lifetime time.Duration
	// Chart is served as version 1.0.0 of every repository.
	Chart []byte
	// Intercept, if set, may answer a request instead.
	Intercept func(http.ResponseWriter, *http.Request) bool

	mu      sync.Mutex
	issued  int
	expires map[grant]time.Time
}

// grant is a token and the registry that accepts it.
type grant struct{ host, token string }

// cloudEnvironment returns the variables that lead each cloud's library to a clouds at the plain HTTP address, and away
// from any real identity or metadata service.
func cloudEnvironment(address, tokenFile string) map[string]string {
	return map[string]string{
		"AWS_EC2_METADATA_DISABLED":      "true",
		"AWS_ENDPOINT_URL":               "",
		"AWS_ENDPOINT_URL_ECR":           "",
		"AWS_ENDPOINT_URL_STS":           "http://" + address,
		"AWS_ACCESS_KEY_ID":              "",
		"AWS_PROFILE":                    "",
		"AWS_CONFIG_FILE":                "/dev/null",
		"AWS_SHARED_CREDENTIALS_FILE":    "/dev/null",
		"AWS_ROLE_ARN":                   role,
		"AWS_WEB_IDENTITY_TOKEN_FILE":    tokenFile,
		"GCE_METADATA_HOST":              address,
		"GOOGLE_APPLICATION_CREDENTIALS": "",
		"HOME":                           path.Dir(tokenFile),
		"AZURE_AUTHORITY_HOST":           "https://login.microsoftonline.com/",
		"AZURE_TENANT_ID":                "tenant",
		"AZURE_CLIENT_ID":                "client",
		"AZURE_FEDERATED_TOKEN_FILE":     tokenFile,
	}
}

// Issued returns the number of registry logins so far.
func (c *clouds) Issued() int {
	c.mu.Lock()
	defer c.mu.Unlock()

	return c.issued
}

// Revoke invalidates every token.
func (c *clouds) Revoke() {
	c.mu.Lock()
	defer c.mu.Unlock()

	clear(c.expires)
}

func (c *clouds) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if c.Intercept != nil && c.Intercept(w, r) {
		return
	}

	switch {
	case strings.HasPrefix(r.URL.Path, "/computeMetadata/v1/"):
		c.metadata(w, r)
	case r.Host == "api.ecr.eu-west-1.amazonaws.com":
		c.authorizationToken(w, r)
	case r.Host+r.URL.Path == "login.microsoftonline.com/tenant/oauth2/v2.0/token":
		entra(w, r)
	case serviceOf(r) == hostACR && r.URL.Path == "/oauth2/exchange":
		c.exchange(w, r)
	case r.TLS == nil:
		sts(w, r)
	case path.Base(r.URL.Path) == "token":
		c.bearerToken(w, r)
	default:
		c.registry(w, r)
	}
}

// serviceOf returns the name of the registry that a request is for. A regional endpoint of ACR has the global name.
func serviceOf(r *http.Request) string {
	if r.Host == hostRegionalACR {
		return hostACR
	}

	return r.Host
}

func sts(w http.ResponseWriter, r *http.Request) {
	if hasForm(w, r, map[string]string{"Action": "AssumeRoleWithWebIdentity", "RoleArn": role, "WebIdentityToken": serviceAccountToken}) {
		_, _ = fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>%s</AccessKeyId>
<SecretAccessKey>%s</SecretAccessKey><SessionToken>%s</SessionToken><Expiration>2100-01-01T00:00:00Z</Expiration></Credentials>
</AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`, awsKeys.AccessKeyID, awsKeys.SecretAccessKey, awsKeys.SessionToken)
	}
}

func (c *clouds) authorizationToken(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	signed, _ := time.Parse("20060102T150405Z", r.Header.Get("X-Amz-Date"))

	want, _ := http.NewRequestWithContext(r.Context(), http.MethodPost, "https://api.ecr.eu-west-1.amazonaws.com/", strings.NewReader("{}"))
	want.Header.Set("Content-Type", "application/x-amz-json-1.1")
	want.Header.Set("X-Amz-Target", "AmazonEC2ContainerRegistry_V20150921.GetAuthorizationToken")
	_ = signer.NewSigner().SignHTTP(r.Context(), awsKeys, want, fmt.Sprintf("%x", sha256.Sum256(body)), "ecr", "eu-west-1", signed)

	if r.Header.Get("Authorization") != want.Header.Get("Authorization") || c.Now().Sub(signed).Abs() > 5*time.Minute {
		http.Error(w, `{"__type":"InvalidSignatureException"}`, http.StatusBadRequest)
		return
	}

	token, expires := c.issue(hostECR)
	_, _ = fmt.Fprintf(w, `{"authorizationData":[{"authorizationToken":%q,"expiresAt":%d.123}]}`,
		base64.StdEncoding.EncodeToString([]byte("AWS:"+token)), expires.Unix())
}

func (c *clouds) metadata(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Header.Get("Metadata-Flavor") != "Google":
		http.Error(w, "Missing required header: Metadata-Flavor", http.StatusForbidden)
	case r.URL.Path == "/computeMetadata/v1/instance/service-accounts/default/token":
		token, _ := c.issue(hostArtifactRegistry)
		_, _ = fmt.Fprintf(w, `{"access_token":%q,"expires_in":%.0f,"token_type":"Bearer"}`, token, c.Lifetime.Seconds())
	default:
		http.NotFound(w, r)
	}
}

func entra(w http.ResponseWriter, r *http.Request) {
	if hasForm(w, r, map[string]string{
		"grant_type": "client_credentials", "client_id": "client", "scope": "https://containerregistry.azure.net/.default",
		"client_assertion_type": "urn:ietf:params:oauth:client-assertion-type:jwt-bearer", "client_assertion": serviceAccountToken,
	}) {
		_, _ = fmt.Fprintf(w, `{"token_type":"Bearer","expires_in":3599,"access_token":%q}`, entraToken)
	}
}

func (c *clouds) exchange(w http.ResponseWriter, r *http.Request) {
	if hasForm(w, r, map[string]string{"grant_type": "access_token", "service": hostACR, "tenant": "tenant", "access_token": entraToken}) {
		token, _ := c.issue(hostACR)
		_, _ = fmt.Fprintf(w, `{"refresh_token":%q}`, token)
	}
}

// hasForm refuses a request that does not post these fields.
func hasForm(w http.ResponseWriter, r *http.Request, want map[string]string) bool {
	for name, value := range want {
		if r.PostFormValue(name) != value {
			http.Error(w, "wrong "+name, http.StatusBadRequest)
			return false
		}
	}

	return true
}

// issue returns a new token for a registry, in the form of a JWT.
func (c *clouds) issue(host string) (string, time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.issued++
	expires := c.Now().Add(c.Lifetime)
	token := fmt.Sprintf("e30.%s.%s%d", base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"exp":%d}`, expires.Unix())), tokenMarker, c.issued)

	if c.expires == nil {
		c.expires = map[grant]time.Time{}
	}
	c.expires[grant{host, token}] = expires

	return token, expires
}

func (c *clouds) isValid(host, token string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	return c.Now().Before(c.expires[grant{host, token}])
}

// bearerToken is the token service of Google's and Azure's registries.
func (c *clouds) bearerToken(w http.ResponseWriter, r *http.Request) {
	users := map[string]string{hostArtifactRegistry: "oauth2accesstoken", hostACR: "00000000-0000-0000-0000-000000000000"}

	user, password, _ := r.BasicAuth()
	if user != users[serviceOf(r)] || !c.isValid(serviceOf(r), password) {
		http.Error(w, `{"errors":[{"code":"UNAUTHORIZED","message":"authentication failed"}]}`, http.StatusUnauthorized)
		return
	}

	_ = json.NewEncoder(w).Encode(map[string]string{"token": "pull-" + password})
}

func (c *clouds) registry(w http.ResponseWriter, r *http.Request) {
	user, password, _ := r.BasicAuth()
	bearer, isBearer := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer pull-")

	switch {
	case r.Host == hostECR && user != "AWS":
		w.Header().Set("WWW-Authenticate", `Basic realm="https://`+hostECR+`/",service="ecr.amazonaws.com"`)
		w.WriteHeader(http.StatusUnauthorized)
	case r.Host == hostECR && !c.isValid(hostECR, password):
		http.Error(w, `{"errors":[{"code":"DENIED","message":"Your authorization token has expired. Reauthenticate and try again."}]}`, http.StatusForbidden)
	case r.Host != hostECR && (!isBearer || !c.isValid(serviceOf(r), bearer)):
		realm := map[string]string{hostArtifactRegistry: "/v2/token", hostACR: "/oauth2/token"}[serviceOf(r)]
		w.Header().Set("WWW-Authenticate", fmt.Sprintf(`Bearer realm="https://%s%s",service=%q`, r.Host, realm, serviceOf(r)))
		w.WriteHeader(http.StatusUnauthorized)
	default:
		c.content(w, r)
	}
}

func (c *clouds) content(w http.ResponseWriter, r *http.Request) {
	const manifestType = "application/vnd.oci.image.manifest.v1+json"

	digest := func(data []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(data)) }
	manifest := fmt.Appendf(nil, `{"schemaVersion":2,"mediaType":%q,"config":{"mediaType":"application/vnd.cncf.helm.config.v1+json"},
"layers":[{"mediaType":"application/vnd.cncf.helm.chart.content.v1.tar+gzip","digest":%q,"size":%d}]}`, manifestType, digest(c.Chart), len(c.Chart))

	data := map[string][]byte{"list": []byte(`{"tags":["1.0.0"]}`), "1.0.0": manifest, digest(c.Chart): c.Chart}[path.Base(r.URL.Path)]
	if data == nil {
		http.NotFound(w, r)
		return
	}

	w.Header().Set("Content-Type", manifestType)
	w.Header().Set("Content-Length", fmt.Sprint(len(data)))
	w.Header().Set("Docker-Content-Digest", digest(data))
	_, _ = w.Write(data)
}
