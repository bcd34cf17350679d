package kubernetes

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.com/fairlead/activities/provider"
)

// quotaDenial appears in the message of a 403 caused by an exceeded ResourceQuota. No reason code distinguishes
// that error from other 403s.
const quotaDenial = "exceeded quota"

// transientDenial matches the 403s that clear by themselves: a new namespace has
// no ServiceAccount yet, an admission plugin is starting, or a new ResourceQuota
// has no status yet.
var transientDenial = regexp.MustCompile(`error looking up service account|not yet ready|status unknown for quota`)

// classify wraps an API server error with its error class.
func classify(operation string, id provider.ID, err error) error {
	class := provider.ErrTransient
	switch {
	case errors.Is(err, provider.ErrPermanent), errors.Is(err, provider.ErrTransient):
		return fmt.Errorf("%s pod %s/%s: %w", operation, id.Place, id.Name, err)
	case apierrors.IsForbidden(err) && strings.Contains(err.Error(), quotaDenial):
		class = provider.ErrQuotaExceeded
	case apierrors.IsForbidden(err) && transientDenial.MatchString(err.Error()):
	case apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause):
		// Transient: the Proxy is usually being deleted with this namespace, and must not be marked as
		// permanently failed.
	case apierrors.IsForbidden(err), apierrors.IsInvalid(err), apierrors.IsBadRequest(err):
		class = provider.ErrPermanent
	}
	return fmt.Errorf("%s pod %s/%s: %w: %w", operation, id.Place, id.Name, err, class)
}
