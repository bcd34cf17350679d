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

	"example.com/fairlead/activities/addon/apply"
	"example.com/fairlead/activities/addon/look"
	"example.com/fairlead/activities/addon/mask"
	"example.com/fairlead/activities/addon/plan"
	"example.com/fairlead/activities/addon/setstore"
	"example.com/fairlead/activities/fetch"
	"example.com/fairlead/activities/outcome"
	"example.com/fairlead/internal/pkg/text"
)

const (
	// maxFailure is how many bytes a failure has in a history.
	maxFailure = 2 << 10
	// patience is how many attempts, in half a minute, an API server may take that answers and
	// does not do what it is asked: one that starts, or a webhook that comes with the add-on.
	patience = 6
)

// permanent is an error that no retry can help, in its own words.
type permanent struct{ error }

func (p permanent) Is(target error) bool { return target == outcome.ErrPermanent }
func (p permanent) Unwrap() error        { return p.error }

// judged is err cut for a history, and permanent if somebody has to change something first.
func judged(err error) error {
	var several plan.Errors
	hopeless := errors.Is(err, plan.ErrEmpty) || errors.Is(err, look.ErrNoInventory) ||
		errors.Is(err, look.ErrTooManyHooks) || errors.Is(err, setstore.ErrTooLarge) || errors.Is(err, fetch.ErrPermanent) ||
		errors.As(err, &several) && !allOutages(several)
	if err = cut(mask.Mask{}, err); hopeless {
		return permanent{err}
	}
	return err
}

// end is how a piece of work ended that did not go well.
type end struct {
	// moved and failed are facts; it makes no sense to do the same again.
	moved, failed string
	// again is an error that says nothing about the add-on.
	again error
}

// endOf sorts err, which is that of the attempt with this number. People hear of an outage that
// lasts, unless the API server is not there at all: nobody can be told then.
func endOf(err error, secrets mask.Mask, attempt int) end {
	var out end
	var moved *apply.MovedError
	if errors.As(err, &moved) {
		out.moved = shown(secrets, moved.Error())
	}
	var several plan.Errors
	switch {
	case errors.As(err, &several) && (!allOutages(several) || attempt >= patience && allAnswered(several)):
		out.failed = shown(secrets, words(several))
	case out.moved != "":
	case several != nil || outage(err):
		out.again = cut(secrets, err)
	default:
		out.failed = shown(secrets, err.Error())
	}
	return out
}

func words(several plan.Errors) string {
	all := make([]string, len(several))
	for i, one := range several {
		all[i] = one.Error()
	}
	return strings.Join(all, "; ")
}

func allOutages(several plan.Errors) bool {
	for _, one := range several {
		if !outage(one) {
			return false
		}
	}
	return true
}

// allAnswered says whether all are of an API server that was there.
func allAnswered(several plan.Errors) bool {
	for _, one := range several {
		if status := apierrors.APIStatus(nil); !errors.As(one, &status) {
			return false
		}
	}
	return true
}

// outage says whether err is no answer: to ask again may give one.
func outage(err error) bool {
	var network net.Error
	var undiscovered *discovery.ErrGroupDiscoveryFailed
	status := apierrors.APIStatus(nil)
	switch {
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded), errors.Is(err, plan.ErrStale):
		return true
	case errors.As(err, &status):
		code := status.Status().Code
		if neverAccepted(status.Status().Message) {
			return false
		}
		return code >= http.StatusInternalServerError || code == http.StatusTooManyRequests || code == http.StatusUnauthorized ||
			code == http.StatusRequestTimeout
	}
	return errors.As(err, &network) || errors.As(err, &undiscovered) || utilnet.IsConnectionRefused(err) ||
		utilnet.IsConnectionReset(err) || utilnet.IsProbableEOF(err) || utilnet.IsHTTP2ConnectionLost(err)
}

// neverAccepted recognizes faults of the object that the API server reports as internal errors:
// it is too large for etcd, or does not fit the schema.
func neverAccepted(message string) bool {
	return slices.ContainsFunc([]string{
		"request is too large", "message larger than max", "failed to create typed patch object", "to proper version",
	}, func(fault string) bool { return strings.Contains(message, fault) })
}

// shown is s for people.
func shown(secrets mask.Mask, s string) string {
	return text.Head(secrets.Text(s), maxFailure, "… (cut)")
}

// cut is err for a history.
func cut(secrets mask.Mask, err error) error {
	return secrets.Error(err, func(s string) string { return text.Head(s, maxFailure, "… (cut)") })
}
