package addon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"

	"example.com/fairlead/internal/addons/apply"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/temporal/outcome"
)

var (
	errDown    = &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	errWebhook = apierrors.NewInternalError(errors.New("failed calling webhook of c4nary"))
	errInvalid = apierrors.NewBadRequest("the color c4nary is no color")
	errMoved   = &apply.MovedError{}
)

// objectErrors assigns errs to the objects a, b and so on.
func objectErrors(errs ...error) plan.Errors {
	var out plan.Errors
	for i, err := range errs {
		out = append(out, &plan.ObjectError{ID: manifest.ID{GroupKind: schema.GroupKind{Kind: "Pod"}, Name: string(rune('a' + i))}, Err: err})
	}
	return out
}

func TestFailureOf(t *testing.T) {
	secrets := mask.New([][]byte{[]byte("c4nary")})
	moved := errMoved.Error()
	for name, c := range map[string]struct {
		err       error
		want      [2]string // moved, failed
		wantRetry bool
		attempt   int
	}{
		"an object that is refused":                  {objectErrors(errInvalid), [2]string{"", "Pod a: the color <secret> is no color"}, false, 1},
		"an API server that is down":                 {objectErrors(fmt.Errorf("dry run: %w", errDown)), [2]string{}, true, 1},
		"an API server that is down for one":         {objectErrors(errDown, errInvalid), [2]string{"", "Pod a: dial: connection refused; Pod b: the color <secret> is no color"}, false, 1},
		"something moved":                            {errMoved, [2]string{moved, ""}, false, 1},
		"something moved, and the API server failed": {errors.Join(errMoved, objectErrors(errDown)), [2]string{moved, ""}, false, 1},
		"something moved, and another was refused":   {errors.Join(errMoved, objectErrors(errInvalid)), [2]string{moved, "Pod a: the color <secret> is no color"}, false, 1},
		"a worker that shuts down":                   {fmt.Errorf("apply: %w", context.Canceled), [2]string{}, true, 1},
		"any other error":                            {errors.New("it is not served"), [2]string{"", "it is not served"}, false, 1},
		"a webhook that is starting":                 {objectErrors(errWebhook), [2]string{}, true, 5},
		"a webhook that stays unavailable":           {objectErrors(errWebhook), [2]string{"", "Pod a: Internal error occurred: failed calling webhook of <secret>"}, false, 6},
		"an API server that stays unreachable":       {objectErrors(errWebhook, errDown), [2]string{}, true, 100},
		"repeated worker shutdowns":                  {fmt.Errorf("apply: %w", context.Canceled), [2]string{}, true, 100},
	} {
		t.Run(name, func(t *testing.T) {
			got := failureOf(c.err, secrets, c.attempt)
			if diff := cmp.Diff(c.want, [2]string{got.moved, got.failed}); diff != "" {
				t.Errorf("moved and failed (-want +got):\n%s", diff)
			}
			if (got.retry != nil) != c.wantRetry {
				t.Errorf("retry error: %v", got.retry)
			}
		})
	}
}

func TestIsTransient(t *testing.T) {
	pods := schema.GroupResource{Resource: "pods"}
	for name, c := range map[string]struct {
		err  error
		want bool
	}{
		"refused connection":   {fmt.Errorf("read: %w", errDown), true},
		"too many requests":    {apierrors.NewTooManyRequests("later", 1), true},
		"internal error":       {apierrors.NewInternalError(errors.New("failed calling webhook")), true},
		"an object too large":  {apierrors.NewInternalError(errors.New("etcdserver: request is too large")), false},
		"one larger than that": {apierrors.NewInternalError(errors.New("rpc error: trying to send message larger than max (3000000 vs. 2097152)")), false},
		"unavailable":          {apierrors.NewServiceUnavailable("starting"), true},
		"server timeout":       {apierrors.NewServerTimeout(pods, "get", 1), true},
		"unknown groups":       {fmt.Errorf("find: %w", &discovery.ErrGroupDiscoveryFailed{}), true},
		"kind not served yet":  {objectErrors(plan.ErrStale)[0], true},
		"expired credentials":  {apierrors.NewUnauthorized("expired"), true},
		"forbidden":            {apierrors.NewForbidden(pods, "a", errors.New("no")), false},
		"invalid object":       {errInvalid, false},
		"something unexpected": {errors.New("it is odd"), false},
	} {
		t.Run(name, func(t *testing.T) {
			if got := isTransient(c.err); got != c.want {
				t.Errorf("an outage: %v", got)
			}
		})
	}
}

func TestClassify(t *testing.T) {
	for name, c := range map[string]struct {
		err       error
		permanent bool
	}{
		"refused objects":          {objectErrors(errInvalid), true},
		"an outage":                {objectErrors(errDown), false},
		"a permanent source error": {fmt.Errorf("chart: %w", fetch.ErrPermanent), true},
		"a temporary source error": {fmt.Errorf("chart: %w", fetch.ErrTemporary), false},
		"an empty source":          {plan.ErrEmpty, true},
		"a set too large":          {fmt.Errorf("store the render: %w", storage.ErrTooLarge), true},
	} {
		t.Run(name, func(t *testing.T) {
			got := classify(c.err)
			if errors.Is(got, outcome.ErrPermanent) != c.permanent || got.Error() != c.err.Error() {
				t.Errorf("it is %v", got)
			}
		})
	}
	if got := classify(errors.New(strings.Repeat("x", 1<<20))); len(got.Error()) > 4<<10 {
		t.Errorf("it has %d bytes", len(got.Error()))
	}
}
