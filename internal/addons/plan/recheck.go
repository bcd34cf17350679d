package plan

import (
	"cmp"
	"context"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes/scheme"

	"example.com/fairlead/internal/addons/manifest"
)

// Rechecks replans individual objects of one plan Request. It is safe for concurrent use.
type Rechecks struct {
	Request

	session *session
	secrets sync.Map // live Secrets that were read, by manifest.ID
}

// Rechecks returns the Rechecks for r. It does not read the cluster.
func (p Planner) Rechecks(r Request) *Rechecks {
	return &Rechecks{Request: r, session: p.newSession(r)}
}

// Item replans one object just before it is written, and returns the new plan item. If fresh.Hash equals
// planned.Hash, the reviewed change still holds. If fresh.Action is Unchanged, the object is already in the
// planned state; for a prune, it is already deleted.
//
// The hash does not cover Blocked, so check fresh.Blocked too.
//
// The returned body is the object to apply, with the UID and resourceVersion that fresh is based on. It is nil for
// objects that are not rendered.
func (r *Rechecks) Item(ctx context.Context, planned Item) (fresh Item, body *unstructured.Unstructured, err error) {
	s := *r.session // a copy, so that concurrent calls share no per-object state
	if t := s.index.byID[planned.ID]; t != nil {
		// A plan of release 0.12.0 may write a delete hook. See session.isIdleHook.
		if manifest.IsDeleteHook(t) {
			return Item{ID: t.id, Action: Unchanged, UID: planned.UID}, nil, nil
		}

		t := *t
		fresh, body, err = s.replan(ctx, &t, planned)
		r.rememberSecret(t.id, t.live)
		return fresh, body, err
	}
	if o, ok := s.previous[planned.ID]; ok {
		l := &leftover{Owned: o}
		fresh, err = s.replanLeftover(ctx, l)
		r.rememberSecret(o.ID, l.live)
		return fresh, nil, err
	}
	return Item{ID: planned.ID, Action: Unchanged}, nil, nil
}

// Creation returns the object to apply if the item creates a new object and needs no replanning. Otherwise it
// returns nil, and the caller must use Rechecks.Item.
//
// The apply must not overwrite an object that someone created after the plan. Creation therefore sets the
// resourceVersion to "1", which conflicts with any live object.
func (r *Rechecks) Creation(planned Item) *unstructured.Unstructured {
	t := r.session.index.byID[planned.ID]
	if t == nil || manifest.IsDeleteHook(t) || planned.Action != Create || planned.Shared || planned.Unverified+planned.Warning != "" || !scheme.Scheme.Recognizes(t.GroupVersionKind()) {
		// scheme.Scheme recognizes only built-in kinds. Other kinds are excluded because an aggregated API server may
		// treat the resourceVersion differently.
		return nil
	}

	if r.session.hasRun(planned) {
		return nil
	}

	body := r.session.body(t)
	body.SetResourceVersion("1")
	return body
}

// rememberSecret saves a live Secret, so that Rechecks.Hidden can build a mask that hides its values in an error.
// The mask is not built here, because keeping one for each Secret would take too much memory.
func (r *Rechecks) rememberSecret(id manifest.ID, live *unstructured.Unstructured) {
	if id.GroupKind == secretKind && live != nil {
		r.secrets.Store(id, live)
	}
}

// Hidden masks secrets in err, the error from writing or deleting the object id. If that object is a Secret,
// Hidden also masks the live values that Rechecks.Item read, because an admission webhook may quote them in the
// error.
func (r *Rechecks) Hidden(id manifest.ID, err error) error {
	s := *r.session
	if live, ok := r.secrets.Load(id); ok {
		s.targets = []*target{{live: live.(*unstructured.Unstructured)}}
		s.updateMask()
	}
	return s.mask.Error(err, shortError)
}

func (s *session) replan(ctx context.Context, t *target, planned Item) (Item, *unstructured.Unstructured, error) {
	s.targets, t.drops = []*target{t}, decodeFields(planned.Drops)
	s.Published = []string{planned.Hash}
	s.ReplaceAllowed = s.ReplaceAllowed || (planned.Forced && s.ReplaceOffered)
	t.reviewed = &planned
	fail := func(err error) (Item, *unstructured.Unstructured, error) {
		return Item{}, nil, collectErrors(ctx, []manifest.ID{t.id}, []error{err}, s.mask)
	}
	if err := s.locate(ctx, t); err != nil {
		return fail(err)
	}
	if t.id.GroupKind == secretKind {
		s.updateMask()
	}

	if planned.Action == Create && planned.Unverified+planned.Warning == "" && t.live == nil && !s.hasRun(planned) {
		// Skip the dry run: the write that follows reports the same errors.
		return s.creation(Item{ID: t.id, Version: t.GroupVersionKind().Version, Shared: t.Shared}, t, t.Object.Object), s.body(t), nil
	}
	var err error
	if s.scaled, err = s.autoscaled(ctx); err != nil {
		return fail(err)
	}
	fresh, err := s.item(ctx, t, "")
	if err != nil {
		return fail(err)
	}
	if planned.Unverified != "" && fresh.Unverified == "" {
		guess := fresh
		guess.Unverified = planned.Unverified
		fresh.Hash = s.itemHash(guess, s.desired(t), nil)
	}

	if t.formerHash != "" && t.formerHash == planned.Hash {
		fresh.Hash = planned.Hash
	}

	// An automatic sync overwrites what has drifted since its plan. That is safe only in a list that is still paired.
	for list, pairing := range fresh.Lists {
		if pairing != ByPosition || planned.Lists[list] != ByPosition {
			fresh.Approval = cmp.Or(fresh.Approval, "the ignored values in "+list+" may have changed since the plan")
		}
	}

	return fresh, s.payload(t, fresh), nil
}

func (s *session) replanLeftover(ctx context.Context, l *leftover) (Item, error) {
	if err := s.readLeftover(ctx, l); err != nil {
		return Item{}, collectErrors(ctx, []manifest.ID{l.ID}, []error{err}, s.mask)
	}
	s.leftovers = []*leftover{l}
	s.updateMask()
	if items := s.prune(); len(items) == 1 {
		return items[0], nil
	}
	return Item{ID: l.ID, Action: Unchanged}, nil
}

// payload returns the object to send to the API server for a replanned item.
func (s *session) payload(t *target, fresh Item) *unstructured.Unstructured {
	switch {
	case t.rewrite != nil:
		return t.rewrite
	case fresh.Rewrites && fresh.Action != Replace:
		// The object must be written whole, without server-side apply. Compute it locally, because there was no
		// successful dry run to set t.rewrite.
		return &unstructured.Unstructured{Object: s.predict(t)}
	}
	return s.body(t)
}
