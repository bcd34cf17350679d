// Package ec2 stands in for Amazon EC2 in tests. It is a proxy in front of moto, which supplies the wire format,
// filters, tags, subnets and security groups.
//
// The front adds what moto lacks: signatures, client tokens, rate limits, states that take time, late visibility,
// Spot notices and injected errors. Each instance is a real forward proxy on a loopback address. moto invents
// addresses in a real public range, and the front never passes one on.
package ec2

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	signer "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"golang.org/x/time/rate"
)

// Dummy credentials. The other key belongs to a second account.
const (
	KeyID      = "DUMMYKEY1"
	OtherKeyID = "DUMMYKEY2"
	SecretKey  = "dummy-secret-key" // #nosec G101 -- accepted only by this front
	// Region is the region in Settings. The front serves every region.
	Region = "eu-west-1"
)

var credentialScope = regexp.MustCompile(`Credential=(\w+)/\d+/([-a-z0-9]+)/(\w+)/`)

// Options configures a Front.
type Options struct {
	// Boot is how long an instance is pending, and Shutdown how long it is shutting down.
	Boot, Shutdown time.Duration
	// Throttle enforces the default rate limits of an AWS account.
	Throttle bool
}

// Front is an EC2 and STS endpoint. It is safe for concurrent use.
type Front struct {
	// Account is the account of KeyID.
	Account         string
	CredentialsFile string

	moto     *Moto
	options  Options
	accounts map[string]string
	server   *httptest.Server
	stop     context.CancelFunc
	ticking  sync.WaitGroup

	// mu also serializes the requests to moto, which is not thread-safe.
	mu        sync.Mutex
	instances []*Instance
	groups    map[string]string
	// refused has the parameters of each refused launch, by client token.
	refused map[string]url.Values
	faults  func(Call) Fault
	rules   []Rule
	buckets map[string]*rate.Limiter
	counts  map[string]int
	// replies caches moto's answers to Describe actions, because moto is slow.
	replies map[string]reply
}

// Call is an authenticated request.
type Call struct {
	Action string
	Form   url.Values

	account, region, service string
}

type reply struct {
	status int
	body   string
}

// Start starts a front with empty accounts on a loopback port, and writes a credentials file to dir.
func (m *Moto) Start(dir string, o Options) (*Front, error) {
	first := 111122220000 + m.accounts.Add(2) - 2
	f := &Front{
		Account: fmt.Sprint(first), CredentialsFile: filepath.Join(dir, "credentials"), moto: m, options: o,
		accounts: map[string]string{KeyID: fmt.Sprint(first), OtherKeyID: fmt.Sprint(first + 1)},
		groups:   map[string]string{}, buckets: map[string]*rate.Limiter{}, counts: map[string]int{}, replies: map[string]reply{},
		refused: map[string]url.Values{},
	}
	if err := f.WriteCredentials(KeyID, SecretKey); err != nil {
		return nil, err
	}
	// moto takes seconds to load an account, which would exceed the deadline of a first request.
	if r := f.forward(f.call("DescribeSubnets")); r.status != http.StatusOK {
		return nil, fmt.Errorf("moto answered %d: %s", r.status, r.body)
	}
	f.server = httptest.NewServer(f)
	ctx, stop := context.WithCancel(context.Background())
	f.stop = stop
	f.ticking.Go(func() { f.tick(ctx) })
	return f, nil
}

// Close stops the front and its instances.
func (f *Front) Close() {
	f.server.Close()
	f.stop()
	f.ticking.Wait()
	for _, i := range f.instances {
		i.guest.Close()
	}
}

// URL returns the endpoint.
func (f *Front) URL() string { return f.server.URL }

// Settings returns the provider's block of the providers file, as JSON.
func (f *Front) Settings() string {
	return fmt.Sprintf(`{"region": %q, "endpoint": %q, "credentialsFile": %q}`, Region, f.URL(), f.CredentialsFile)
}

// WriteCredentials replaces the key in CredentialsFile.
func (f *Front) WriteCredentials(keyID, secret string) error {
	return os.WriteFile(f.CredentialsFile, fmt.Appendf(nil, "[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n", keyID, secret), 0o600)
}

// Counts returns the number of requests for each action, and under "throttled" how many exceeded a rate limit.
func (f *Front) Counts() map[string]int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.counts)
}

// Do runs an action in Account and Region without faults, as an administrator would. `parameters` alternates
// between names and values.
func (f *Front) Do(action string, parameters ...string) (body string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.handle(f.call(action, parameters...), Fault{})
	if r.status != http.StatusOK {
		return "", fmt.Errorf("%s: %s", action, r.body)
	}
	return r.body, nil
}

func (f *Front) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	c, answer := f.authenticate(r, body)
	if answer.status == 0 {
		var lost bool
		answer, lost = f.serve(c)
		if lost {
			panic(http.ErrAbortHandler)
		}
	}
	w.Header().Set("Content-Type", "text/xml;charset=UTF-8")
	w.WriteHeader(answer.status)
	_, _ = io.WriteString(w, answer.body) // #nosec G705 -- XML for a test client
}

// authenticate returns the call, or a refusal.
func (f *Front) authenticate(r *http.Request, body []byte) (Call, reply) {
	form, _ := url.ParseQuery(string(body))
	scope := credentialScope.FindStringSubmatch(r.Header.Get("Authorization"))
	if scope != nil && f.accounts[scope[1]] != "" && signed(r, body, scope[1], scope[2], scope[3]) {
		return Call{form.Get("Action"), form, f.accounts[scope[1]], scope[2], scope[3]}, reply{}
	}
	if form.Get("Action") == "GetCallerIdentity" {
		const refusal = "<ErrorResponse><Error><Code>InvalidClientTokenId</Code><Message>The security token included in the request is invalid.</Message></Error></ErrorResponse>"
		return Call{}, reply{http.StatusForbidden, refusal}
	}
	return Call{}, failure("AuthFailure", "AWS was not able to validate the provided access credentials")
}

func signed(r *http.Request, body []byte, keyID, region, service string) bool {
	authorization := r.Header.Get("Authorization")
	again := r.Clone(r.Context())
	maps.DeleteFunc(again.Header, func(name string, _ []string) bool {
		return !regexp.MustCompile(`[=;]` + regexp.QuoteMeta(strings.ToLower(name)) + `[;,]`).MatchString(authorization)
	})
	at, _ := time.Parse("20060102T150405Z", r.Header.Get("X-Amz-Date"))
	key := aws.Credentials{AccessKeyID: keyID, SecretAccessKey: SecretKey}
	err := signer.NewSigner().SignHTTP(r.Context(), key, again, fmt.Sprintf("%x", sha256.Sum256(body)), service, region, at)
	return err == nil && again.Header.Get("Authorization") == authorization
}

func (f *Front) serve(c Call) (answer reply, lost bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.counts[c.Action]++
	if f.options.Throttle && !f.bucket(c).Allow() {
		f.counts["throttled"]++
		return failure("RequestLimitExceeded", "Request limit exceeded."), false
	}
	fault := f.fault(c)
	if c.Action == "RunInstances" && !c.DryRun() && !slices.Contains(earlyCodes, fault.Code) {
		return f.run(c, fault), fault.LoseReply
	}
	switch fault.Code {
	case "":
		return f.handle(c, fault), fault.LoseReply
	case "UnauthorizedOperation":
		return failure(fault.Code, fmt.Sprintf("You are not authorized to perform this operation. User: arn:aws:iam::%s:user/fairlead is not authorized to perform: ec2:%s "+
			"because no identity-based policy allows the action. Encoded authorization failure message: %d", c.account, c.Action, f.counts[c.Action])), false
	default:
		return failure(fault.Code, "This error was injected."), false
	}
}

// bucket returns the action's token bucket, with the default size and refill rate.
func (f *Front) bucket(c Call) *rate.Limiter {
	key := c.account + c.region + c.Action
	switch {
	case f.buckets[key] != nil:
	case c.Action == "RunInstances":
		f.buckets[key] = rate.NewLimiter(2, 5)
	case strings.HasPrefix(c.Action, "Describe"):
		f.buckets[key] = rate.NewLimiter(20, 100)
	default:
		f.buckets[key] = rate.NewLimiter(5, 50)
	}
	return f.buckets[key]
}

func (f *Front) call(action string, parameters ...string) Call {
	return Call{account: f.Account, region: Region, service: "ec2"}.with(action, parameters...)
}

// with returns another call in the same account and region.
func (c Call) with(action string, parameters ...string) Call {
	c.Action, c.Form = action, url.Values{"Action": {action}, "Version": {"2016-11-15"}}
	for i := 0; i+1 < len(parameters); i += 2 {
		c.Form.Set(parameters[i], parameters[i+1]) // #nosec G602 -- the loop checks i+1
	}
	return c
}

func (f *Front) forward(c Call) reply {
	key := c.account + c.region + c.Form.Encode()
	if cached, ok := f.replies[key]; ok {
		return cached
	}
	r, err := f.post(c)
	switch {
	case err != nil:
		return failure("InternalError", err.Error())
	case strings.HasPrefix(c.Action, "Describe"):
		f.replies[key] = r
	case r.status == http.StatusOK:
		// Instance types and images never change.
		maps.DeleteFunc(f.replies, func(key string, _ reply) bool {
			return !strings.Contains(key, "=DescribeInstanceTypes") && !strings.Contains(key, "=DescribeImages")
		})
	}
	return r
}

func (f *Front) post(c Call) (reply, error) {
	req, err := http.NewRequestWithContext(context.Background(), http.MethodPost, f.moto.url, strings.NewReader(c.Form.Encode())) // #nosec G704 -- loopback
	if err != nil {
		return reply{}, err
	}
	// moto reads the service and the region from this header, and does not check the signature.
	req.Header.Set("Authorization", fmt.Sprintf("AWS4-HMAC-SHA256 Credential=%s/20260101/%s/%s/aws4_request, SignedHeaders=host, Signature=0", KeyID, c.region, c.service))
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("X-Moto-Account-Id", c.account)
	resp, err := http.DefaultClient.Do(req) // #nosec G704 -- loopback
	if err != nil {
		return reply{}, err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	return reply{resp.StatusCode, string(body)}, err
}
