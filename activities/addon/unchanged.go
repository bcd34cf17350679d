package addon

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/state"
)

// compareAtLeastEvery bounds how long a fingerprint replaces a comparison. An admission webhook can change the
// outcome of a dry run, and is not part of the fingerprint.
const compareAtLeastEvery = time.Hour

// fingerprint covers an Addon, its render and the versions of its objects. It is zero if the add-on must be compared.
type fingerprint [sha256.Size]byte

// fingerprinter computes fingerprints during one sweep.
type fingerprinter func(context.Context, *addons.Addon) fingerprint

// newFingerprinter returns a fingerprinter that lists the objects' versions from the API
// server, and so does not depend on a watch.
func (s *Sweep) newFingerprinter(ctx context.Context) fingerprinter {
	if s.Unchanged == nil {
		return func(context.Context, *addons.Addon) fingerprint { return fingerprint{} }
	}

	version := listVersions(account.Unconfined(ctx), s.Unchanged.Cluster.Metadata, s.Unchanged.Cluster.Mapper)
	return func(ctx context.Context, a *addons.Addon) fingerprint {
		// Only its own requests show that a confined add-on has lost a permission.
		if a.Status.Phase != addons.PhaseSynced || a.Spec.ServiceAccountRef != nil {
			return fingerprint{}
		}
		ctx, cancel := context.WithTimeout(ctx, CheckTimeout)
		defer cancel()
		inputs, objects, err := s.Unchanged.Inputs(ctx, a.DeepCopy())
		if err != nil { // the comparison reports it
			return fingerprint{}
		}

		text := fmt.Appendln(nil, a.ResourceVersion, inputs, state.ContestEnded(a, s.Unchanged.Now()))
		for _, id := range objects {
			v := version(id)
			if v == "" {
				return fingerprint{}
			}
			text = fmt.Appendln(text, v)
		}
		return sha256.Sum256(text)
	}
}

func (s *Sweep) matchedBefore(a *addons.Addon, now fingerprint) bool {
	if now == (fingerprint{}) {
		return false
	}
	before, _ := s.matched.Get(a.UID)
	return before == now
}

// recordMatch stores a fingerprint that was computed before the comparison. The jitter spreads the next comparisons
// over several sweeps.
func (s *Sweep) recordMatch(a *addons.Addon, now fingerprint) {
	if now != (fingerprint{}) {
		s.matched.Set(a.UID, now, wait.Jitter(compareAtLeastEvery/2, 1))
	}
}
