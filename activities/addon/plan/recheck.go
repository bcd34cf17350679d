package plan

import (
	"context"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes/scheme"

	"example.com/fairlead/activities/addon/manifest"
)

// Rechecks plan objects of one request again. They may be used from several goroutines.
type Rechecks struct {
	Request

	session *session
	secrets sync.Map // the Secrets that were read, as they are in the cluster, by manifest.ID
}

// Rechecks reads nothing of the cluster yet.
func (p Planner) Rechecks(r Request) *Rechecks {
	return &Rechecks{Request: r, session: p.newSession(r)}
}

// Item plans the object of one item again, just before it is written. Nothing that
// was reviewed has moved if the fresh item has the same Hash; the object is as planned
// already if its Action is Unchanged, which for one to be pruned means that it is gone.
//
// Whether it is blocked is no part of the hash: fresh.Blocked tells.
//
// body is what to apply: it names the object and the resourceVersion that the fresh
// item was made from. It is nil for objects that are not in the set.
func (c *Rechecks) Item(ctx context.Context, planned Item) (fresh Item, body *unstructured.Unstructured, err error) {
	own := *c.session // what is learned of one object is not for others
	if t := own.crowd.first[planned.ID]; t != nil {
		t := *t
		fresh, body, err = own.again(ctx, &t, planned)
		c.remember(t.id, t.live)
		return fresh, body, err
	}
	if o, ok := own.previous[planned.ID]; ok {
		l := &leftover{Owned: o}
		fresh, err = own.leftAgain(ctx, l)
		c.remember(o.ID, l.live)
		return fresh, nil, err
	}
	return Item{ID: planned.ID, Action: Unchanged}, nil, nil
}

// Creation returns the body for an item that only needs to be created, or nil if Item must check
// it first. The body has a resourceVersion that no object has, so applying it fails with a conflict
// if the object has appeared since the plan.
func (c *Rechecks) Creation(planned Item) *unstructured.Unstructured {
	t := c.session.crowd.first[planned.ID]
	if t == nil || planned.Action != Create || planned.Shared || planned.Unverified+planned.Warning != "" || !scheme.Scheme.Recognizes(t.GroupVersionKind()) {
		return nil // an aggregated API server may treat the resourceVersion differently
	}
	body := c.session.body(t)
	body.SetResourceVersion("1")
	return body
}

// remember keeps a Secret that was read. It keeps no mask of it: each has the secrets of the
// whole set, in many forms.
func (c *Rechecks) remember(id manifest.ID, live *unstructured.Unstructured) {
	if id.GroupKind == secretKind && live != nil {
		c.secrets.Store(id, live)
	}
}

// Hidden is err, which came of writing or deleting the object of Item, without secrets: a
// webhook may quote what the object has now, which nobody rendered.
func (c *Rechecks) Hidden(id manifest.ID, err error) error {
	own := *c.session
	if live, ok := c.secrets.Load(id); ok {
		own.targets = []*target{{live: live.(*unstructured.Unstructured)}}
		own.learnSecrets()
	}
	return own.mask.Error(err, shortError)
}

func (s *session) again(ctx context.Context, t *target, planned Item) (Item, *unstructured.Unstructured, error) {
	s.targets, t.drops = []*target{t}, decodeFields(planned.Drops)
	fail := func(err error) (Item, *unstructured.Unstructured, error) {
		return Item{}, nil, gather(ctx, []manifest.ID{t.id}, []error{err}, s.mask)
	}
	if err := s.locate(ctx, t); err != nil {
		return fail(err)
	}
	if t.id.GroupKind == secretKind {
		s.learnSecrets()
	}
	if planned.Action == Create && planned.Unverified+planned.Warning == "" && t.live == nil {
		// Another dry run would tell no more than the write itself, which comes next.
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
	return fresh, s.payload(t, fresh), nil
}

func (s *session) leftAgain(ctx context.Context, l *leftover) (Item, error) {
	if err := s.readLeftover(ctx, l); err != nil {
		return Item{}, gather(ctx, []manifest.ID{l.ID}, []error{err}, s.mask)
	}
	s.leftovers = []*leftover{l}
	s.learnSecrets()
	if items := s.prune(); len(items) == 1 {
		return items[0], nil
	}
	return Item{ID: l.ID, Action: Unchanged}, nil
}

// payload returns the object to send for a fresh item.
func (s *session) payload(t *target, fresh Item) *unstructured.Unstructured {
	switch {
	case t.rewrite != nil:
		return t.rewrite
	case fresh.Rewrites && fresh.Action != Replace: // no dry run was possible
		return &unstructured.Unstructured{Object: s.predict(t)}
	}
	return s.body(t)
}
