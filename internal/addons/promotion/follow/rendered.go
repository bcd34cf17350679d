package follow

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/cache"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
)

// predictionTTL is how long a predicted render is reused. A referenced ConfigMap or Secret may change meanwhile.
const predictionTTL = 10 * time.Minute

// Reader reads the sources and renders of add-ons.
type Reader struct {
	// Sources is nil only in tests that fake preview.Sources.
	Sources *source.Sources
	Store   storage.Store
}

// rendering compares the applied render with another one.
func (r Reader) rendering(applied, proposed storage.Render, from Source) *promotion.Rendering {
	return &promotion.Rendering{
		Running: fieldsOf(applied.Set, from.Credentials, r.Store.Hash), Proposed: fieldsOf(proposed.Set, from.Credentials, r.Store.Hash),
		Variables: proposed.Variables,
	}
}

// applied returns the render that a runs. It is empty if there is none, or if it is lost; every field then counts as new.
func (r Reader) applied(ctx context.Context, a *addons.Addon) (storage.Render, error) {
	if !a.Status.Adopted || a.Status.Sets == nil {
		return storage.Render{}, nil
	}
	digest := a.Status.Sets.Render
	// After a failed sync, status.sets has the render that failed.
	if current := a.Status.CurrentRelease(); current != nil && a.Status.Sync != nil {
		digest = current.Render
	}
	return r.stored(ctx, a, digest)
}

// stored returns a stored render. It is empty if it is lost.
func (r Reader) stored(ctx context.Context, a *addons.Addon, digest string) (storage.Render, error) {
	if digest == "" {
		return storage.Render{}, nil
	}

	render, err := r.Store.Render(ctx, a.Name, storage.Digest(digest))
	if storage.IsLost(err) {
		return storage.Render{}, nil
	}
	return render, err
}

// Predictor renders content that an Addon does not have yet.
type Predictor struct {
	Reader

	Cache *cache.Expiring
}

// Predict returns what would change if a had the given spec. from is its source. It returns nil if that
// spec cannot be rendered.
func (r Predictor) Predict(ctx context.Context, a *addons.Addon, spec addons.AddonSpec, from Source) *promotion.Rendering {
	if r.Sources == nil {
		return nil
	}
	then := &addons.Addon{ObjectMeta: a.ObjectMeta, Spec: *spec.DeepCopy(), Status: a.Status}
	if git := then.Spec.Source.Git; git != nil {
		git.Revision = from.Commit
	}

	if oci := then.Spec.Source.OCI; oci != nil {
		then.Spec.Source.OCI = oci.At(from.Chart)
	}
	content, _ := json.Marshal(then.Spec) // the spec was decoded from JSON
	key := sha256.Sum256(append(content, a.Name+" "+a.Status.AppliedHash...))
	cached, found := r.Cache.Get(key)
	if out, _ := cached.(*promotion.Rendering); found {
		return out
	}
	applied, err := r.applied(ctx, a)

	var known []storage.Render
	if applied.Content != "" {
		known = append(known, applied)
	}
	rendered, renderErr := r.Sources.Render(ctx, then, known...)
	if errors.Join(err, renderErr) != nil {
		return nil
	}
	out := r.rendering(applied, rendered.Render, from)
	r.Cache.Set(key, out, predictionTTL)
	return out
}

// appendRendered adds a stored render to next.Rendered, unless it is the last one there.
func (r Reader) appendRendered(ctx context.Context, a *addons.Addon, next *addons.AddonStatus, digest string, read func() (Source, error), now time.Time) error {
	h := next.Rendered
	if h.Render != digest {
		from, err := read()
		if err != nil {
			return err
		}
		if err := r.appendRender(ctx, a, h, digest, from, now); err != nil {
			return err
		}
	}
	if h.Render == digest {
		h.ObservedGeneration = a.Generation
	}
	return nil
}

func (r Reader) appendRender(ctx context.Context, a *addons.Addon, h *addons.ContentHistory, digest string, from Source, at time.Time) error {
	render, err := r.stored(ctx, a, digest)
	if err != nil || render.Content == "" {
		return err
	}
	fields := fieldsOf(render.Set, from.Credentials, r.Store.Hash)
	hidden := digestsOfSecrets(fields)
	needsEarlier := promotion.LargeRender(fields) || h.Format < promotion.WholeFormat || len(hidden) > 0 || h.HiddenChanges > 0

	var earlier storage.Render
	for _, recorded := range []string{h.Render, cmp.Or(a.Status.Sets, &addons.Sets{}).Render} {
		if earlier.Content != "" || len(h.Records) == 0 || !needsEarlier {
			break
		}
		if earlier, err = r.stored(ctx, a, recorded); err != nil {
			return err
		}
	}
	change := promotion.Rendering{Running: fieldsOf(earlier.Set, from.Credentials, r.Store.Hash), Proposed: fields}
	h.Render = digest

	if !hidden.Equal(digestsOfSecrets(change.Running)) {
		h.HiddenChanges++
	}

	// The same render is not a new version, although 0.6.0 recorded fewer of its fields.
	if h.Format < promotion.WholeFormat && earlier.Content != "" && !change.ChangesPublicFields() {
		return nil
	}

	promotion.AppendFields(h, fields, change.Running, at)

	if !NeedsScrub(h) {
		h.Format = promotion.WholeFormat
	}
	return nil
}

// digestsOfSecrets returns the digests that no history may have.
func digestsOfSecrets(fields []promotion.Field) promotion.Content {
	digests := promotion.Content{}

	for _, f := range fields {
		if f.Kind == promotion.SecretField {
			digests.Insert(f.Digest)
		}
	}

	return digests
}

// historyOfReleases returns the rendered history of an add-on that has none, from its stored releases.
func (r Reader) historyOfReleases(ctx context.Context, a *addons.Addon, from Source, now time.Time) (*addons.ContentHistory, error) {
	h := &addons.ContentHistory{Format: promotion.WholeFormat}
	for _, release := range a.Status.ReleaseHistory() {
		if err := r.appendRender(ctx, a, h, release.Render, from, cmp.Or(release.At, &metav1.Time{Time: now}).Time); err != nil {
			return nil, err
		}
		if h.Render == release.Render && len(h.Records) > 0 {
			last := &h.Records[len(h.Records)-1]
			last.Attempted = true
			last.Hash = release.Hash
		}
	}
	// The source names only the present credentials. Earlier ones were in the same fields.
	applied, err := r.applied(ctx, a)
	fields := fieldsOf(applied.Set, from.Credentials, r.Store.Hash)
	credentials := slices.DeleteFunc(slices.Clone(fields), func(f promotion.Field) bool { return f.Kind != promotion.CredentialField })
	promotion.Narrow(h, promotion.PublicContent(credentials), promotion.PublicContent(fields))
	return h, err
}
