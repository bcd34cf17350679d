package follow

import (
	"cmp"
	"context"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/promotion"
)

// scrubbedFormat is the first Format of status.rendered that no secret input influences.
const scrubbedFormat = 1

// NeedsScrub reports whether 0.6.0 wrote a rendered history, which may be nil.
func NeedsScrub(h *addons.ContentHistory) bool { return h != nil && h.Format < scrubbedFormat }

// Scrub removes from a.Status.Rendered the digests that 0.6.0 recorded for the data of Secrets although the render had
// a secret input. It retains every record with its outcome, because followers judge by those. After an error, the
// status is unchanged.
func (r Reader) Scrub(ctx context.Context, a *addons.Addon) error {
	h := a.Status.Rendered

	// A digest does not show which field it is for, so the stored renders must name the fields.
	renders := sets.New(h.Render, cmp.Or(a.Status.Sets, &addons.Sets{}).Render)
	for _, release := range a.Status.ReleaseHistory() {
		renders.Insert(release.Render)
	}

	secret := promotion.Content{}
	public := promotion.Content{}

	for digest := range renders {
		render, err := r.stored(ctx, a, digest)
		if err != nil {
			return err
		}

		for _, f := range fieldsOf(render.Set, nil, r.Store.Hash) {
			if f.Kind != promotion.SecretField {
				public.Insert(f.Digest)
			} else if strings.HasPrefix(f.Name, "Secret/") {
				secret.Insert(f.Digest)
			}
		}
	}

	promotion.Forget(h, secret, public)
	h.Format = scrubbedFormat

	return nil
}
