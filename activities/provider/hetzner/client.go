package hetzner

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"
	"golang.org/x/time/rate"
	"k8s.io/apimachinery/pkg/util/wait"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
)

const (
	tokenVariable = "HCLOUD_TOKEN" // #nosec G101 -- the name of a variable
	// pageSize is the largest page size that the API allows.
	pageSize = 50
	// backlogSeconds is roughly how many seconds of requests the Create and Delete calls may queue. A Get waits
	// behind them, and has 15 seconds.
	backlogSeconds = 6
)

var errNoToken = errors.New("no API token")

// newPacer allows a burst, and then nine tenths of the hourly requests at an even rate. Together with the burst of
// urgent requests, no hour exceeds the setting.
func newPacer(s settings) *cloud.Pacer {
	perSecond := 0.9 * s.requestsPerSecond()
	return cloud.NewPacer("hetzner.requestsPerHour", perSecond, s.RequestsPerHour/12, 1+int(backlogSeconds*perSecond))
}

type urgentKey struct{}

// urgent lets the requests of a sweep or a health check skip the queue, so that they do not time out while many
// servers change. Urgent requests beyond a quarter of the rate wait like any other.
func urgent(ctx context.Context) context.Context { return context.WithValue(ctx, urgentKey{}, true) }

func newClient(s settings, pacer *cloud.Pacer, base http.RoundTripper) *hcloud.Client {
	urgent := rate.NewLimiter(rate.Limit(s.requestsPerSecond()/4), s.RequestsPerHour/120)
	client := &http.Client{
		Timeout: cloud.RequestTimeout, Transport: transport{base, pacer, urgent, s.TokenFile},
		// The transport would send the token to the target of a redirect.
		CheckRedirect: func(*http.Request, []*http.Request) error { return errors.New("the API redirected the request") },
	}
	return hcloud.NewClient(hcloud.WithEndpoint(s.endpoint()), hcloud.WithHTTPClient(client),
		hcloud.WithApplication("fairlead", ""), hcloud.WithRetryOpts(hcloud.RetryOpts{MaxRetries: 0}))
}

// transport authenticates and paces requests. It reads the token for each one, so a rotated token needs no restart.
type transport struct {
	base      http.RoundTripper
	pacer     *cloud.Pacer
	urgent    *rate.Limiter
	tokenFile string
}

func (t transport) RoundTrip(req *http.Request) (*http.Response, error) {
	token, err := readToken(req.Context(), t.tokenFile)
	if err != nil {
		return nil, err
	}
	if req.Context().Value(urgentKey{}) != nil && t.urgent.Allow() {
		t.pacer.Charge()
	} else if err := t.pacer.Wait(req.Context()); err != nil {
		return nil, err
	}
	req = req.Clone(req.Context())
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := t.base.RoundTrip(req)
	// The SDK reads any other content as an empty list, and every server would appear to be deleted.
	if err == nil && resp.StatusCode == http.StatusOK && !strings.HasPrefix(resp.Header.Get("Content-Type"), "application/json") {
		return nil, errors.Join(errors.New("the reply is not JSON; check hetzner.endpoint"), resp.Body.Close())
	}
	return resp, err
}

// readToken returns the token that ctx is bound to (see enter), or else the current one.
func readToken(ctx context.Context, file string) (string, error) {
	if token, ok := ctx.Value(tokenKey{}).(string); ok {
		return token, nil
	}
	text, remedy := os.Getenv(tokenVariable), "set hetzner.tokenFile, or the worker's environment variable "+tokenVariable
	if file != "" {
		data, err := os.ReadFile(file) // #nosec G304 -- the operator names the file in the provider settings
		if err != nil {
			return "", fmt.Errorf("%w: hetzner.tokenFile: %w", errNoToken, err)
		}
		text, remedy = string(data), file+" must contain only the token"
	}
	words := strings.Fields(text)
	if len(words) != 1 {
		return "", fmt.Errorf("%w: %s", errNoToken, remedy)
	}
	return words[0], nil
}

// classify adds the operation, and an error class or a remedy, to an error of the SDK. It returns nil if err is nil.
// Errors about the token are transient, because replacing the token changes no setting that would trigger a retry.
func classify(operation string, err error) error {
	if err == nil {
		return nil
	}
	// Drop the reply's correlation ID, or each retry would change the Proxy's status.
	err = fmt.Errorf("%s: %w", operation, hcloud.StabilizeError(err))
	reply, _ := errors.AsType[hcloud.Error](err)
	if details, ok := reply.Details.(hcloud.ErrorDetailsInvalidInput); ok {
		for _, field := range details.Fields {
			err = fmt.Errorf("%w; %s: %s", err, field.Name, strings.Join(field.Messages, ", "))
		}
	}
	switch reply.Code {
	case hcloud.ErrorCodeResourceUnavailable, hcloud.ErrorCodePlacementError:
		return fmt.Errorf("%w: %w", err, provider.ErrNoCapacity)
	case hcloud.ErrorCodeResourceLimitExceeded:
		return fmt.Errorf("%w; request a higher limit in the Hetzner Console: %w", err, provider.ErrQuotaExceeded)
	case hcloud.ErrorCodeLocked, hcloud.ErrorCodeConflict:
		return fmt.Errorf("%w: %w", err, provider.ErrBusy)
	case hcloud.ErrorCodeInvalidInput, hcloud.ErrorCodeInvalidServerType, hcloud.ErrorCodeJSONError:
		return fmt.Errorf("%w: %w", err, provider.ErrPermanent)
	case hcloud.ErrorCodeUnauthorized, hcloud.ErrorCodeForbidden:
		return fmt.Errorf("%w; use an API token with the permission Read & Write", err)
	case hcloud.ErrorCodeRateLimitExceeded:
		return fmt.Errorf("%w; if other programs or providers use this project, lower hetzner.requestsPerHour", err)
	}
	return err
}

// ignore returns nil if err has one of the codes.
func ignore(err error, codes ...hcloud.ErrorCode) error {
	if hcloud.IsError(err, codes...) {
		return nil
	}
	return err
}

// whileBusy repeats f, with a pause that doubles, for as long as it returns provider.ErrBusy.
func (b *backend) whileBusy(ctx context.Context, f func() error) error {
	var err error

	backoff := wait.Backoff{Duration: b.settings.bootInterval() / 5, Factor: 2, Cap: 10 * time.Second, Steps: math.MaxInt}

	interrupted := backoff.DelayFunc().Until(ctx, true, true, func(context.Context) (bool, error) {
		err = f()
		return !errors.Is(err, provider.ErrBusy), nil
	})
	if interrupted != nil {
		return fmt.Errorf("%s: %w", err.Error(), interrupted)
	}

	return err
}

// ownResources selects the resources of this provider.
func (b *backend) ownResources() hcloud.ListOpts {
	selector := fmt.Sprintf("%s=%s,%s=%s", cloud.MarkCluster, b.marks.Cluster, cloud.MarkProvider, b.marks.Provider)
	return hcloud.ListOpts{PerPage: pageSize, LabelSelector: selector}
}

// ownLabels returns the labels that ownResources selects, and one more.
func (b *backend) ownLabels(key, value string) map[string]string {
	return map[string]string{cloud.MarkCluster: b.marks.Cluster, cloud.MarkProvider: b.marks.Provider, key: value}
}
