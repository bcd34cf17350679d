package addon

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/discovery"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/apply"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/temporal/outcome"
)

const (
	// maxFailureBytes bounds a failure message in a workflow history, in bytes.
	maxFailureBytes = 2 << 10
	// maxServerErrorAttempts limits the attempts while the API server returns transient errors. After that, the
	// sync fails. The attempts take about 30 seconds, which gives a restarting API server or the add-on's own
	// webhook time to become ready.
	maxServerErrorAttempts = 6
)

// permanent marks an error as not retryable without changing its message.
type permanent struct{ error }

func (p permanent) Is(target error) bool { return target == outcome.ErrPermanent }
func (p permanent) Unwrap() error        { return p.error }

// classify truncates err for a workflow history, and marks it permanent if only the user can fix its cause.
func classify(err error) error {
	var objectErrs plan.Errors

	isPermanent := errors.Is(err, plan.ErrEmpty) || errors.Is(err, storage.ErrNoInventory) ||
		errors.Is(err, preview.ErrTooManyHooks) || errors.Is(err, storage.ErrTooLarge) || errors.Is(err, fetch.ErrPermanent) ||
		errors.As(err, &objectErrs) && !allTransient(objectErrs)
	if err = safeError(mask.Mask{}, err); isPermanent {
		return permanent{err}
	}
	return err
}

// IsRefusal reports whether err says that the ServiceAccount of a confined add-on lacks a permission or does not
// exist. Retrying the activity would only delay the message that names the cause.
func IsRefusal(o *addons.Addon, err error) bool {
	return o.Spec.ServiceAccountRef != nil && apierrors.IsForbidden(err)
}

// permanentIfRefusal marks err as permanent if IsRefusal is true for it.
func permanentIfRefusal(o *addons.Addon, err error) error {
	if IsRefusal(o, err) {
		return permanent{err}
	}
	return err
}

// failure is the classified error of an apply or removal.
type failure struct {
	// These two messages describe errors that a retry with the same plan cannot resolve. `moved` names the objects
	// that changed in the cluster after the plan was computed. `failed` describes any other such error.
	moved, failed string
	// retry is a transient error, which the activity returns so that Temporal retries it.
	retry error
}

// failureOf classifies the error of an apply or removal. If the API server returns a transient error for an
// object, the activity is retried up to attempt number maxServerErrorAttempts. The error then becomes a failure
// that the user sees. Network errors are retried until the activity times out, because a failure could not be
// written to the status anyway while the API server is unreachable.
func failureOf(err error, secrets mask.Mask, attempt int) failure {
	var out failure
	var moved *apply.MovedError
	if errors.As(err, &moved) {
		out.moved = safeText(secrets, moved.Error())
	}
	var objectErrs plan.Errors
	switch {
	case errors.As(err, &objectErrs) && (!allTransient(objectErrs) || attempt >= maxServerErrorAttempts && allAPIResponses(objectErrs)):
		out.failed = safeText(secrets, joinErrors(objectErrs))
	case out.moved != "":
	case objectErrs != nil || isTransient(err):
		out.retry = safeError(secrets, err)
	default:
		out.failed = safeText(secrets, err.Error())
	}
	return out
}

func joinErrors(objectErrs plan.Errors) string {
	all := make([]string, len(objectErrs))
	for i, one := range objectErrs {
		all[i] = one.Error()
	}
	return strings.Join(all, "; ")
}

func allTransient(objectErrs plan.Errors) bool {
	for _, one := range objectErrs {
		if !isTransient(one) {
			return false
		}
	}
	return true
}

// allAPIResponses reports whether every error is a response from the API server, as opposed to a network error.
func allAPIResponses(objectErrs plan.Errors) bool {
	for _, one := range objectErrs {
		if status := apierrors.APIStatus(nil); !errors.As(one, &status) {
			return false
		}
	}
	return true
}

// isTransient reports whether a retry may resolve err.
func isTransient(err error) bool {
	var network net.Error
	var undiscovered *discovery.ErrGroupDiscoveryFailed
	status := apierrors.APIStatus(nil)
	switch {
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded), errors.Is(err, plan.ErrStale):
		return true
	case errors.As(err, &status):
		code := status.Status().Code
		if isObjectFault(status.Status().Message) {
			return false
		}
		return code >= http.StatusInternalServerError || code == http.StatusTooManyRequests || code == http.StatusUnauthorized ||
			code == http.StatusRequestTimeout
	}
	return errors.As(err, &network) || errors.As(err, &undiscovered) || utilnet.IsConnectionRefused(err) ||
		utilnet.IsConnectionReset(err) || utilnet.IsProbableEOF(err) || utilnet.IsHTTP2ConnectionLost(err)
}

// isObjectFault reports whether message says that the object is too large for etcd or does not fit the schema.
// The API server returns these as internal errors, which look transient, but a retry cannot resolve them.
func isObjectFault(message string) bool {
	return slices.ContainsFunc([]string{
		"request is too large", "message larger than max", "failed to create typed patch object", "to proper version",
	}, func(fault string) bool { return strings.Contains(message, fault) })
}

// safeText masks secrets in s and truncates it for display.
func safeText(secrets mask.Mask, s string) string {
	return text.Head(secrets.Text(s), maxFailureBytes, "… (cut)")
}

// safeError masks secrets in err and truncates it for a workflow history.
func safeError(secrets mask.Mask, err error) error {
	return secrets.Error(err, func(s string) string { return text.Head(s, maxFailureBytes, "… (cut)") })
}
