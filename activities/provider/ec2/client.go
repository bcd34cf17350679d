package ec2

import (
	"context"
	"crypto/sha256"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	signer "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"k8s.io/apimachinery/pkg/util/wait"

	"example.com/fairlead/activities/provider/cloud"
)

const (
	apiVersion = "2016-11-15"
	// maxReply limits a reply, in bytes. A page of instances has about 3 MiB.
	maxReply = 64 << 20
	pageSize = "500"
	// throttledTries requests span about four seconds.
	throttledTries = 5
)

// client sends Query API requests. It repeats only those that were throttled, which had no effect. Other programs
// and workers share the account's rate limits. The workflow retries the other failures.
type client struct {
	settings settings
	http     *http.Client
	sessions cloud.Shared[session]
	// requests paces all requests, and lookups those that are sent in batches.
	requests, lookups *cloud.Pacer
	// actions paces the actions that EC2 limits more tightly than the rest.
	actions map[string]*cloud.Pacer
}

func newClient(s settings) *client {
	pacer := func(share float64) *cloud.Pacer {
		perSecond := s.RequestsPerSecond * share
		return cloud.NewPacer("ec2.requestsPerSecond", perSecond, int(math.Ceil(2*perSecond)), int(math.Ceil(perSecond/2)))
	}
	c := &client{
		settings: s,
		http:     &http.Client{Timeout: cloud.RequestTimeout, Transport: cloud.NewTransport(Type)},
		requests: pacer(1),
		lookups:  pacer(0.2),
		// By default, EC2 allows 20 requests a second to describe, 5 to terminate and 2 to launch instances.
		actions: map[string]*cloud.Pacer{"RunInstances": pacer(0.1), "TerminateInstances": pacer(0.25)},
	}
	var last session // Fetch never runs concurrently.
	c.sessions.Fetch = func(ctx context.Context) (next session, err error) {
		last, err = s.renewSession(ctx, last)
		return last, err
	}
	return c
}

// call sends one request and decodes the reply into `reply`, unless that is nil.
func (c *client) call(ctx context.Context, at scope, action string, q query, reply any) error {
	tries := 0
	return poll(ctx, "EC2 to stop throttling "+action, func() (bool, error) {
		tries++
		err := c.callOnce(ctx, at, action, q, reply)
		if hasCode(err, codeThrottled) && tries < throttledTries {
			return false, nil
		}
		return true, err
	})
}

func (c *client) callOnce(ctx context.Context, at scope, action string, q query, reply any) error {
	req, err := c.request(ctx, at, action, q)
	if err != nil {
		return err
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxReply))
	if err != nil {
		return fmt.Errorf("%s: read the reply: %w", action, err)
	}
	if resp.StatusCode != http.StatusOK {
		return parseError(action, resp.StatusCode, body)
	}
	// Any other document, such as the page of a web proxy, would decode as an empty list of instances.
	var root struct{ XMLName xml.Name }
	if err := xml.Unmarshal(body, &root); err != nil || root.XMLName.Local != action+"Response" {
		return fmt.Errorf("%s: the reply of %s is not an EC2 response", action, req.URL.Host)
	}
	if reply == nil {
		return nil
	}
	return xml.Unmarshal(body, reply)
}

// request waits for the rate limits and returns a signed request.
func (c *client) request(ctx context.Context, at scope, action string, q query) (*http.Request, error) {
	s, err := c.session(ctx)
	if err != nil {
		return nil, err
	}
	if s.account != at.account {
		return nil, fmt.Errorf("the credentials belong to AWS account %s; restore those of account %s to manage its instances", s.account, at.account)
	}
	if pacer := c.actions[action]; pacer != nil {
		if err := pacer.Wait(ctx); err != nil {
			return nil, err
		}
	}
	if err := c.requests.Wait(ctx); err != nil {
		return nil, err
	}
	form := url.Values{"Action": {action}, "Version": {apiVersion}}
	for key, value := range q {
		form.Set(key, value)
	}
	body := form.Encode()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.url(at.region), strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded; charset=utf-8")
	digest := fmt.Sprintf("%x", sha256.Sum256([]byte(body)))
	return req, signer.NewSigner().SignHTTP(ctx, s.credentials, req, digest, "ec2", at.region, time.Now())
}

// poll calls check with growing pauses until it is done or fails. `what` describes the wait, for a timeout.
func poll(ctx context.Context, what string, check func() (done bool, err error)) error {
	backoff := wait.Backoff{Duration: 250 * time.Millisecond, Factor: 2, Cap: 4 * time.Second, Steps: math.MaxInt}

	err := backoff.DelayFunc().Until(ctx, true, true, func(context.Context) (bool, error) { return check() })
	if wait.Interrupted(err) {
		return fmt.Errorf("wait for %s: %w", what, err)
	}

	return err
}

// query holds the parameters of a request. Its methods modify and return it.
type query map[string]string

func (q query) list(name string, values ...string) query {
	for i, value := range values {
		q[fmt.Sprintf("%s.%d", name, i+1)] = value
	}
	return q
}

func (q query) filter(name string, values ...string) query {
	prefix := q.nextItem("Filter", "Name")
	q[prefix+"Name"] = name
	return q.list(prefix+"Value", values...)
}

// tag tags the resource of the given type as it is created, so that it is never untagged.
func (q query) tag(resourceType string, tags map[string]string) query {
	prefix := q.nextItem("TagSpecification", "ResourceType")
	q[prefix+"ResourceType"] = resourceType
	for i, key := range slices.Sorted(maps.Keys(tags)) {
		q[fmt.Sprintf("%sTag.%d.Key", prefix, i+1)] = key
		q[fmt.Sprintf("%sTag.%d.Value", prefix, i+1)] = tags[key]
	}
	return q
}

// nextItem returns the prefix of a new item in a list of structures that all have the given field.
func (q query) nextItem(list, field string) string {
	for i := 1; ; i++ {
		if prefix := fmt.Sprintf("%s.%d.", list, i); q[prefix+field] == "" {
			return prefix
		}
	}
}

// tagSet is the tags of a resource in a reply.
type tagSet struct {
	Items []struct {
		Key   string `xml:"key"`
		Value string `xml:"value"`
	} `xml:"item"`
}

func (s tagSet) values() map[string]string {
	values := make(map[string]string, len(s.Items))
	for _, item := range s.Items {
		values[item.Key] = item.Value
	}
	return values
}
