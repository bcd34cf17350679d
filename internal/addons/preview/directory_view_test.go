package preview_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/kube"
)

// fixedSource renders the same objects for every add-on, and counts the renders.
type fixedSource struct {
	text    string
	fail    error
	renders int
}

func (s *fixedSource) RenderUnmarked(context.Context, *addons.Addon) (out source.Rendered, err error) {
	s.renders++
	out.Set.Objects, err = manifest.Parse("all.yaml", []byte(s.text))
	return out, errors.Join(err, s.fail)
}

func (*fixedSource) OwnedIfUnchanged(context.Context, *addons.Addon) (map[manifest.ID]bool, bool) {
	return nil, false
}

const settings = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings, namespace: prod}\n"

var settingsID = manifest.ID{GroupKind: schema.GroupKind{Kind: "ConfigMap"}, Namespace: "prod", Name: "settings"}

// addonOf returns a reconciled add-on whose source is a folder on the given branch.
func addonOf(name, branch string, change ...func(*addons.Addon)) *addons.Addon {
	a := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: name, Generation: 2, Finalizers: []string{addons.Finalizer}}}
	a.Spec.Source.Git = &addons.GitSource{Repo: "https://git.test/all", Revision: branch, Path: name}
	a.Status = addons.AddonStatus{Phase: addons.PhaseSynced, ObservedGeneration: 2, Revision: "c2"}
	for _, f := range change {
		f(a)
	}
	return a
}

func others(t *testing.T, s preview.Renderer, others ...*addons.Addon) plan.Others {
	t.Helper()
	return othersOf(t, addonOf("shop", "main"), s, others...)
}

// othersOf returns the other add-ons as seen from me.
func othersOf(t *testing.T, me *addons.Addon, s preview.Renderer, others ...*addons.Addon) plan.Others {
	t.Helper()
	scheme, err := kube.Scheme()
	if err != nil {
		t.Fatal(err)
	}
	b := fake.NewClientBuilder().WithReturnManagedFields().WithScheme(scheme).WithObjects(me)
	for _, o := range others {
		b = b.WithObjects(o)
	}
	c := b.Build()
	d := &preview.Directory{Live: c, Cache: c, Sources: s}
	cached := me.DeepCopy()
	cached.ManagedFields = nil
	return d.Of(cached)
}

// In each case, the other add-on's source has the object. Takes finds that out only if it renders that add-on,
// which it should do only if the add-on's status may be outdated.
func TestTakesRendersAddonsWithOutdatedStatus(t *testing.T) {
	inError := func(a *addons.Addon) { a.Status.Phase = addons.PhaseError }
	suspended := func(a *addons.Addon) { a.Spec.Suspend, a.Status.Phase = true, addons.PhaseSuspended }
	edited := func(a *addons.Addon) { a.Generation = 3 }
	resumed := func(a *addons.Addon) { a.Status.Phase = addons.PhaseSuspended }
	waits := func(a *addons.Addon) { a.Status.Phase = addons.PhasePending }
	hasWaited := func(a *addons.Addon) { a.Status.Phase, a.Status.Adopted = addons.PhasePending, true }
	lost := func(a *addons.Addon) {
		a.Status.Phase, a.Status.Sets = addons.PhaseBlocked, &addons.Sets{Plan: "lost"}
	}
	tests := map[string]struct {
		other *addons.Addon
		takes bool
	}{
		"a reconciled one is not rendered":       {other: addonOf("web", "next")},
		"one whose folder is on the same branch": {other: addonOf("web", "main"), takes: true},
		"one whose branch HEAD may name":         {other: addonOf("web", ""), takes: true},
		"one that spells the branch otherwise": {other: addonOf("web", "refs/heads/main", func(a *addons.Addon) {
			a.Spec.Source.Git.Repo = "ssh://git@git.test/All.git/"
		}), takes: true},
		"one with an scp-like URL": {other: addonOf("web", "main", func(a *addons.Addon) {
			a.Spec.Source.Git.Repo = "git@git.test:all.git"
		}), takes: true},
		"one that was just made":                  {other: addonOf("web", "next", func(a *addons.Addon) { a.Status = addons.AddonStatus{} }), takes: true},
		"one whose spec has changed":              {other: addonOf("web", "next", edited), takes: true},
		"one that waits for its dependencies":     {other: addonOf("web", "next", waits), takes: true},
		"one that waits for them with a plan":     {other: addonOf("web", "next", hasWaited)},
		"one whose plan may be behind":            {other: addonOf("web", "main", hasWaited), takes: true},
		"one in error, which the commit may fix":  {other: addonOf("web", "next", inError), takes: true},
		"one that is suspended":                   {other: addonOf("web", "next", suspended), takes: true},
		"one that was suspended until now":        {other: addonOf("web", "next", resumed), takes: true},
		"one whose plan is lost":                  {other: addonOf("web", "next", lost), takes: true},
		"one that is being deleted wants nothing": {other: addonOf("web", "main", func(a *addons.Addon) { now := metav1.Now(); a.DeletionTimestamp = &now })},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := &fixedSource{text: settings}
			o := others(t, s, test.other)
			for range 2 {
				got, err := o.Takes(t.Context(), settingsID)
				want := plan.Taking{}
				if test.takes {
					want.Note = "the add-on web takes it over"
				}
				if got != want || err != nil {
					t.Errorf("%+v, %v; want %+v", got, err, want)
				}
			}
			if s.renders > 1 {
				t.Errorf("rendered %d times for one plan", s.renders)
			}
		})
	}
	t.Run("one that renders something else", func(t *testing.T) {
		s := &fixedSource{text: strings.Replace(settings, "settings", "others", 1)}
		if got, err := others(t, s, addonOf("web", "main")).Takes(t.Context(), settingsID); got != (plan.Taking{}) || err != nil {
			t.Errorf("%+v, %v", got, err)
		}
	})
}

// inErrorFor returns a change that puts an add-on in Error, where it has been for the duration d.
func inErrorFor(d time.Duration) func(*addons.Addon) {
	return func(a *addons.Addon) {
		a.Status.Phase = addons.PhaseError
		a.Status.Conditions = []metav1.Condition{{Type: addons.ConditionReady, Status: metav1.ConditionFalse, LastTransitionTime: metav1.NewTime(time.Now().Add(-d))}}
	}
}

// In each case, the other add-on cannot be rendered. The deletion should wait only if that add-on changed
// recently.
func TestTakesWhenAnAddonCannotBeRendered(t *testing.T) {
	edited := func(a *addons.Addon) { a.Generation = 3 }
	elsewhere := func(a *addons.Addon) { a.Spec.Source.Git.Repo = "https://git.test/other" }
	editedAgo := func(ago time.Duration) func(*addons.Addon) {
		return func(a *addons.Addon) {
			a.ManagedFields = []metav1.ManagedFieldsEntry{{
				Manager: "kubectl", Operation: metav1.ManagedFieldsOperationUpdate, APIVersion: addons.GroupVersion.String(),
				FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1("{}"), Time: &metav1.Time{Time: time.Now().Add(-ago)},
			}}
		}
	}
	deleted := func(ago time.Duration) func(*addons.Addon) {
		return func(a *addons.Addon) { a.DeletionTimestamp = &metav1.Time{Time: time.Now().Add(-ago)} }
	}
	for name, test := range map[string]struct {
		other []func(*addons.Addon)
		me    func(*addons.Addon)
		doubt bool
	}{
		"before its first reconcile":                      {other: []func(*addons.Addon){func(a *addons.Addon) { a.Status = addons.AddonStatus{} }}, doubt: true},
		"edited and not yet reconciled":                   {other: []func(*addons.Addon){edited}, doubt: true},
		"edited, and in error since":                      {other: []func(*addons.Addon){elsewhere, inErrorFor(2 * time.Hour), editedAgo(time.Minute)}, doubt: true},
		"edited long ago":                                 {other: []func(*addons.Addon){elsewhere, inErrorFor(2 * time.Hour), editedAgo(2 * time.Hour)}},
		"unedited and in another repository":              {other: []func(*addons.Addon){elsewhere, inErrorFor(time.Minute)}},
		"recently broken on the same branch":              {other: []func(*addons.Addon){inErrorFor(time.Minute)}, doubt: true},
		"on the same branch and not yet in error":         {doubt: true},
		"long broken on the same branch":                  {other: []func(*addons.Addon){inErrorFor(2 * time.Hour)}},
		"suspended":                                       {other: []func(*addons.Addon){edited, func(a *addons.Addon) { a.Spec.Suspend = true }}},
		"an uninstall waits for its reconcile":            {other: []func(*addons.Addon){edited}, me: deleted(time.Minute), doubt: true},
		"an uninstall stops waiting after an hour":        {other: []func(*addons.Addon){edited}, me: deleted(2 * time.Hour)},
		"an uninstall does not wait for a reconciled one": {other: []func(*addons.Addon){inErrorFor(time.Minute), editedAgo(time.Minute)}, me: deleted(time.Minute)},
	} {
		t.Run(name, func(t *testing.T) {
			me := addonOf("shop", "main")
			if test.me != nil {
				test.me(me)
			}
			got, err := othersOf(t, me, &fixedSource{fail: errors.New("no such chart")}, addonOf("web", "main", test.other...)).Takes(t.Context(), settingsID)
			want := plan.Taking{}
			if test.doubt {
				want = plan.Taking{Doubt: true, Note: "the add-on web may take it over, and cannot be rendered (fix, suspend or delete that add-on): no such chart"}
			}
			if got != want || err != nil {
				t.Errorf("%+v, %v; want %+v", got, err, want)
			}
		})
	}
}

func TestPruneWaitsForAnUnreadableAddonOfTheSameBranch(t *testing.T) {
	web := addonOf("web", "main")
	web.SetSelfLink("unreadable:spec.hookTimeout")

	got, err := others(t, &fixedSource{}, web).Takes(t.Context(), settingsID)
	if !got.Doubt || err != nil {
		t.Errorf("%+v, %v; want a doubt", got, err)
	}
}

// hangingSource blocks on every render except those of the add-on web.
type hangingSource struct{ web fixedSource }

func (s *hangingSource) RenderUnmarked(ctx context.Context, a *addons.Addon) (source.Rendered, error) {
	if a.Name == "web" {
		return s.web.RenderUnmarked(ctx, a)
	}
	<-ctx.Done()
	return source.Rendered{}, ctx.Err()
}

func (*hangingSource) OwnedIfUnchanged(context.Context, *addons.Addon) (map[manifest.ID]bool, bool) {
	return nil, false
}

func TestHolds(t *testing.T) {
	released := func(a *addons.Addon) {
		now := metav1.Now()
		a.DeletionTimestamp, a.Finalizers = &now, []string{"example.com/other"}
	}
	for name, test := range map[string]struct {
		others []*addons.Addon
		want   plan.Hold
	}{
		"nothing, if there is none of the name":      {want: plan.Left},
		"nothing, if only other finalizers remain":   {others: []*addons.Addon{addonOf("web", "main", released)}, want: plan.Left},
		"all with its label, if it never was synced": {others: []*addons.Addon{addonOf("web", "main")}, want: plan.Held},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := others(t, &fixedSource{}, test.others...).Holds(t.Context(), "web", settingsID, "u1")
			if got != test.want || err != nil {
				t.Errorf("%v, %v; want %v", got, err, test.want)
			}
		})
	}
}

func TestUnresponsiveRepositoriesStayWithinRenderBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inError := inErrorFor(2 * time.Hour)
		all := []*addons.Addon{addonOf("web", "main", inError)}
		for i := range 100 {
			all = append(all, addonOf(fmt.Sprintf("silent-%d", i), "main", inError))
		}
		o := others(t, &hangingSource{web: fixedSource{text: settings}}, all...)
		began := time.Now()
		for id, want := range map[manifest.ID]string{settingsID: "the add-on web takes it over", {}: ""} {
			if got, err := o.Takes(t.Context(), id); got.Note != want || err != nil {
				t.Errorf("%s: %+v, %v; want %q", id, got, err, want)
			}
		}
		if took := time.Since(began); took > 10*time.Second {
			t.Errorf("it took %s", took)
		}
	})
}

func TestASlowNeighbourIsWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got, err := others(t, &hangingSource{}, addonOf("slow", "main")).Takes(t.Context(), settingsID)
		want := plan.Taking{Doubt: true, Slow: true, Note: "waiting for add-on slow to render, in case it takes over the object"}
		if got != want || err != nil {
			t.Errorf("%+v, %v; want %+v", got, err, want)
		}
	})
}
