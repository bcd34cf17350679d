package plan

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
)

// parallel is the number of concurrent API requests.
const parallel = 8

var (
	errNoName    = errors.New("it has no name: only hooks may use generateName")
	errDuplicate = errors.New("it is rendered twice")
)

// target is a rendered object paired with its live state.
type target struct {
	manifest.Object

	id       manifest.ID
	resource dynamic.ResourceInterface // nil if the cluster does not serve its kind yet
	live     *unstructured.Unstructured
	// unservedReason is set if the cluster does not serve the kind yet. It names the rendered CRD or APIService
	// that will add the kind.
	unservedReason string
	// deferred is Item.Deferred.
	deferred bool
	// migrates is set if the plan takes over the fields of tools that managed the object earlier, such as Helm or
	// kubectl. The function Former recognizes those tools.
	migrates bool
	// flaws are the tolerated mistakes in the manifest, such as unknown fields. If strict is set, none are
	// tolerated.
	flaws  []flaw
	strict bool
	// rewrite is the whole object to create or update if server-side apply cannot be used.
	rewrite *unstructured.Unstructured
	// drops holds the fields to remove from the live object although other field managers own them. It is nil until
	// session.fieldsToDrop has computed it.
	drops *fieldpath.Set
	// unread is set if reading the object was skipped because it probably does not exist. Its dry run reveals
	// whether it does.
	unread bool
	// mappingErr is the error for an object that was applied earlier and whose kind is no longer served.
	mappingErr error
	// manager is Item.Manager.
	manager string
	// fixed are the immutable fields that are applied with their live values. See session.planAroundImmutable.
	fixed []fieldpath.Path
	// reviewed is the item of the plan, during a recheck.
	reviewed *Item
	// defaulted has the manifests of session.appliedManifests with the API server's defaults, if they are needed.
	defaulted []map[string]any
	// changes are the differences that the plan writes to the live object.
	changes []change
	// formerHash is the item's hash as release 0.10.0 computes it. It is set only if Request.Published is.
	formerHash string
}

// session holds the state that all objects of one planning run share.
type session struct {
	Planner
	Request

	targets   []*target
	leftovers []*leftover
	index     setIndex
	scaled    map[manifest.ID]bool // objects whose replicas an autoscaler controls
	previous  map[manifest.ID]Owned
	before    map[manifest.ID]manifest.Object
	owned     map[types.UID]bool
	retained  map[manifest.ID]string // set by an uninstall, from all its leftovers
	mask      masker
	// rediscover invalidates the cached API discovery, once.
	rediscover func()
}

// newSession indexes the request. It does not read the cluster.
func (p Planner) newSession(r Request) *session {
	s := &session{Planner: p, Request: r, previous: map[manifest.ID]Owned{}, owned: map[types.UID]bool{}}
	for _, o := range r.Previous {
		s.previous[o.ID], s.owned[o.UID] = o, true
	}
	s.before = map[manifest.ID]manifest.Object{}
	for _, o := range r.Before.Objects {
		s.before[o.ID()] = o
	}
	for _, o := range r.Set.Objects {
		s.targets = append(s.targets, &target{Object: o, id: o.ID()})
	}
	s.rediscover = sync.OnceFunc(func() { meta.MaybeResetRESTMapper(p.Mapper) })
	s.index = newSetIndex(s.targets)
	s.updateMask()
	return s
}

// loadSession returns a session with the live state that planning needs.
func (p Planner) loadSession(ctx context.Context, r Request) (*session, error) {
	if len(r.Set.Objects) == 0 && r.Prune && len(r.Previous) > 0 {
		return nil, ErrEmpty
	}
	s := p.newSession(r)
	if err := s.each(ctx, s.loadTarget); err != nil {
		return nil, err
	}
	if err := s.findLeftovers(ctx); err != nil {
		return nil, err
	}
	s.updateMask()
	s.index.markAbsent(s.targets)
	s.index.preHooks = preHooks(r.Set.Hooks)

	if err := s.checkDefinitions(ctx); err != nil {
		return nil, err
	}
	var err error
	s.scaled, err = s.autoscaled(ctx)
	return s, err
}

// checkDefinitions returns ErrStale if API discovery is out of date: it lacks a target's kind although the live
// CRD serves that kind. The target's live object could not be read in that case. It may exist, so it must not be
// planned as a creation.
func (s *session) checkDefinitions(ctx context.Context) error {
	return s.each(ctx, func(_ context.Context, i int) error {
		t := s.targets[i]
		definition, ok := s.index.definition(t.id.GroupKind)
		if t.unservedReason != "" && ok && serves(s.index.byID[definition].live, t.GroupVersionKind().Version) {
			return &MissingError{Entry: MissingKind(t.GroupVersionKind()), Err: ErrStale}
		}
		return nil
	})
}

// updateMask rebuilds s.mask, which hides secret values in diffs and errors. It uses all secrets known so far,
// including live values that will be overwritten.
func (s *session) updateMask() {
	all := slices.Clone(s.Secrets)
	for _, t := range s.targets {
		all = append(all, mask.SecretsOf(t.live)...)
	}
	for _, l := range s.leftovers {
		all = append(all, mask.SecretsOf(l.live)...)
	}
	s.mask = masker{mask.ForSet(s.Set, all)}
}

// each calls f for every target, with bounded concurrency, and collects the errors.
func (s *session) each(ctx context.Context, f func(context.Context, int) error) error {
	ids := make([]manifest.ID, len(s.targets))
	for i, t := range s.targets {
		ids[i] = t.id
	}
	return collectErrors(ctx, ids, inParallel(ctx, len(ids), f), s.mask)
}

func inParallel(ctx context.Context, n int, f func(context.Context, int) error) []error {
	errs := make([]error, n)
	var g errgroup.Group
	g.SetLimit(parallel)
	for i := range n {
		if ctx.Err() != nil {
			break
		}
		g.Go(func() error {
			errs[i] = f(ctx, i)
			return nil
		})
	}
	_ = g.Wait() // the errors are in errs
	return errs
}

// loadTarget reads the live object of target i.
func (s *session) loadTarget(ctx context.Context, i int) error {
	t := s.targets[i]
	switch {
	case t.id.Name == "":
		return errNoName
	case s.index.byID[t.id] != t:
		return errDuplicate
	}
	t.unread = s.probablyNew(t)
	err := s.locate(ctx, t)

	switch {
	case s.skipsUnreadable(t, err):
		t.mappingErr = err
	case meta.IsNoMatchError(err) && manifest.SkipsDryRun(t):
		t.deferred = true
		t.unservedReason = "its kind is not served yet, so it is created after the other objects"
	default:
		return err
	}

	return nil
}

// probablyNew reports whether reading t can be skipped, to save a request. That is the case in the first
// install of a chart, for kinds whose live state the rest of the plan can do without. The dry run reveals an object
// that exists after all.
func (s *session) probablyNew(t *target) bool {
	return s.Chart && !s.Adopt && len(s.Previous) == 0 &&
		slices.Contains([]string{"ConfigMap", "Service", "ServiceAccount", "Deployment.apps"}, t.id.GroupKind.String())
}

// locate resolves the API resource of t and reads the live object.
func (s *session) locate(ctx context.Context, t *target) error {
	mapping, err := s.Mapper.RESTMapping(t.id.GroupKind, t.GroupVersionKind().Version)
	if err != nil {
		t.unservedReason = s.index.provides(t.GroupVersionKind())

		switch {
		case !meta.IsNoMatchError(err):
			return explainUnserved(err)
		case t.unservedReason == "":
			return s.unserved(t, err)
		}

		return nil
	}
	if t.resource, err = s.resource(mapping, t.id); err != nil || t.unread {
		return err
	}
	if err := t.read(ctx); err != nil {
		return err
	}
	return errors.Join(s.shareCRD(ctx, t), s.joinNamespace(ctx, t))
}

func (t *target) read(ctx context.Context) error {
	t.unread = false
	live, err := t.resource.Get(ctx, t.id.Name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		t.live = nil
		return nil
	case err != nil:
		return fmt.Errorf("read the live object: %w", err)
	}
	t.live = live
	t.Shared = t.Shared || manifest.IsPaused(live) && !manifest.IsPaused(t)
	return nil
}

func (p Planner) resource(mapping *meta.RESTMapping, id manifest.ID) (dynamic.ResourceInterface, error) {
	all := p.Client.Resource(mapping.Resource)
	switch {
	case mapping.Scope.Name() == meta.RESTScopeNameRoot && id.Namespace != "":
		return nil, fmt.Errorf("%w %s: remove the namespace", ErrExtraNamespace, id.Namespace)
	case mapping.Scope.Name() == meta.RESTScopeNameRoot:
		return all, nil
	case id.Namespace == "":
		return nil, ErrNoNamespace
	}
	return all.Namespace(id.Namespace), nil
}

// explainUnserved adds context to an error from the REST mapper.
func explainUnserved(err error) error {
	if meta.IsNoMatchError(err) {
		return fmt.Errorf("the cluster does not serve its kind, and the add-on has no CustomResourceDefinition for it: %w", err)
	}
	return fmt.Errorf("API discovery is incomplete, so it cannot be compared: %w", err)
}
