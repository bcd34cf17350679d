package request_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/request"
)

// cluster is a real API server with one Addon, which has a finalizer.
type cluster struct {
	client.Client
	t *testing.T
	// beforeDelete runs once, between the annotation patch and the deletion.
	beforeDelete func()
	// del, if set, replaces the API server's Delete.
	del func(obj client.Object, opts ...client.DeleteOption) error
}

func (c *cluster) Delete(ctx context.Context, obj client.Object, opts ...client.DeleteOption) error {
	if before := c.beforeDelete; before != nil {
		c.beforeDelete = nil
		before()
	}
	if c.del != nil {
		return c.del(obj, opts...)
	}
	return c.Client.Delete(ctx, obj, opts...)
}

func newCluster(t *testing.T, edits ...func(*addons.Addon)) *cluster {
	t.Helper()
	c := &cluster{Client: localtest.Client(t, localtest.ControlPlane(t)), t: t}
	a := &addons.Addon{
		ObjectMeta: metav1.ObjectMeta{Name: "demo", Finalizers: []string{addons.Finalizer}},
		Spec:       addons.AddonSpec{Namespace: "demo", Source: addons.AddonSource{Git: &addons.GitSource{Repo: "/srv/apps", Path: "demo"}}},
	}
	for _, edit := range edits {
		edit(a)
	}
	if err := c.Create(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx := context.Background()
		if err := c.Client.Delete(ctx, &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: "demo"}}); client.IgnoreNotFound(err) != nil {
			t.Error(err)
		}
		patch := client.RawPatch("application/merge-patch+json", []byte(`{"metadata":{"finalizers":null}}`))
		if err := c.Patch(ctx, &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: "demo"}}, patch); client.IgnoreNotFound(err) != nil {
			t.Error(err)
		}
	})
	return c
}

func (c *cluster) read() *addons.Addon {
	c.t.Helper()
	var a addons.Addon
	if err := c.Get(c.t.Context(), client.ObjectKey{Name: "demo"}, &a); err != nil {
		c.t.Fatal(err)
	}
	return &a
}

// patch simulates a write by another client.
func (c *cluster) patch(text string) {
	c.t.Helper()
	a := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: "demo"}}
	if err := c.Patch(c.t.Context(), a, client.RawPatch("application/merge-patch+json", []byte(text))); err != nil {
		c.t.Fatal(err)
	}
}

// wantState checks whether the Addon is being deleted and whether it has the uninstall annotation.
func (c *cluster) wantState(deleting, marked bool) {
	c.t.Helper()
	a := c.read()
	if got := !a.DeletionTimestamp.IsZero(); got != deleting || a.Uninstalls() != marked {
		c.t.Errorf("deleting: %t, marked: %t, want %t, %t", got, a.Uninstalls(), deleting, marked)
	}
}

func marked(a *addons.Addon) {
	a.Annotations = map[string]string{addons.AnnotationUninstall: "true"}
}

const (
	removeMark = `{"metadata":{"annotations":{"rendimiento.ai/uninstall":null}}}`
	edit       = `{"spec":{"title":"edited"}}`
)

func TestDeletionUsesTheRequestedUninstallSetting(t *testing.T) {
	for name, test := range map[string]struct {
		edits     []func(*addons.Addon)
		uninstall bool
		between   string
	}{
		"with its objects":    {uninstall: true},
		"without its objects": {},
		"without its objects, despite a leftover annotation":   {edits: []func(*addons.Addon){marked}},
		"with its objects and a leftover annotation":           {edits: []func(*addons.Addon){marked}, uninstall: true},
		"despite a concurrent edit":                            {uninstall: true, between: edit},
		"despite a concurrent removal of the annotation":       {uninstall: true, between: removeMark},
		"without its objects, despite a concurrent edit":       {between: edit},
		"without its objects, despite a concurrent annotation": {between: `{"metadata":{"annotations":{"rendimiento.ai/uninstall":"true"}}}`},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, test.edits...)
			if test.between != "" {
				c.beforeDelete = func() { c.patch(test.between) }
			}
			for range 2 { // the request is idempotent
				a, err := request.Remove(t.Context(), c, "demo", test.uninstall, "")
				if err != nil || a.Name != "demo" {
					t.Fatalf("%v, %v", a, err)
				}
			}
			c.wantState(true, test.uninstall)
		})
	}
}

func TestDeletionInProgressKeepsItsUninstallSetting(t *testing.T) {
	for name, first := range map[string]bool{"that keeps the objects": false, "that removes them": true} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			if _, err := request.Remove(t.Context(), c, "demo", first, ""); err != nil {
				t.Fatal(err)
			}

			a, err := request.Remove(t.Context(), c, "demo", !first, "")
			if !errors.Is(err, request.ErrAlreadyDeleting) || a == nil || a.Uninstalls() != first {
				t.Errorf("%+v, %v", a, err)
			}
			c.wantState(true, first)
		})
	}
}

func TestAskRejectsGitManagedAndMissingAddons(t *testing.T) {
	c := newCluster(t, func(a *addons.Addon) {
		a.Labels = map[string]string{addons.LabelGitOps: "true"}
		a.Annotations = map[string]string{addons.AnnotationSource: "addons/demo.yaml@1234"}
	})
	before := c.read().ResourceVersion

	a, err := request.Remove(t.Context(), c, "demo", true, "")
	if !errors.Is(err, request.ErrDefinedInGit) || a == nil || a.Annotations[addons.AnnotationSource] != "addons/demo.yaml@1234" {
		t.Errorf("defined in git: %+v, %v", a, err)
	}
	if after := c.read().ResourceVersion; after != before {
		t.Error("the Addon was modified")
	}

	if _, err := request.Remove(t.Context(), c, "none", true, ""); !errors.Is(err, request.ErrGone) {
		t.Errorf("unknown name: %v", err)
	}
}

func TestFailedDeletionRemovesItsUninstallAnnotation(t *testing.T) {
	broken := errors.New("connection refused")
	for name, test := range map[string]struct {
		edits       []func(*addons.Addon)
		uninstall   bool
		staysMarked bool
	}{
		"its own annotation is removed":        {uninstall: true},
		"an existing annotation is retained":   {edits: []func(*addons.Addon){marked}, uninstall: true, staysMarked: true},
		"a removed annotation is not restored": {edits: []func(*addons.Addon){marked}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, test.edits...)
			c.del = func(client.Object, ...client.DeleteOption) error { return broken }
			if _, err := request.Remove(t.Context(), c, "demo", test.uninstall, ""); !errors.Is(err, broken) {
				t.Errorf("error = %v", err)
			}
			c.wantState(false, test.staysMarked)
		})
	}
	t.Run("even if the context is canceled", func(t *testing.T) {
		c := newCluster(t)
		ctx, cancel := context.WithCancel(t.Context())
		c.del = func(client.Object, ...client.DeleteOption) error { cancel(); return ctx.Err() }
		if _, err := request.Remove(ctx, c, "demo", true, ""); !errors.Is(err, context.Canceled) {
			t.Errorf("error = %v", err)
		}
		c.wantState(false, false)
	})
}

func TestDeletionWithALostResponse(t *testing.T) {
	lost := errors.New("unexpected EOF")
	t.Run("retains the annotation", func(t *testing.T) {
		c := newCluster(t)
		c.del = func(obj client.Object, opts ...client.DeleteOption) error {
			return errors.Join(lost, c.Client.Delete(t.Context(), obj, opts...))
		}
		if _, err := request.Remove(t.Context(), c, "demo", true, ""); !errors.Is(err, lost) {
			t.Errorf("error = %v", err)
		}
		c.wantState(true, true)
	})
	t.Run("has no effect after the annotation was removed", func(t *testing.T) {
		c := newCluster(t)
		var late func() error
		c.del = func(obj client.Object, opts ...client.DeleteOption) error {
			late = func() error { return c.Client.Delete(t.Context(), obj, opts...) }
			return lost
		}
		if _, err := request.Remove(t.Context(), c, "demo", true, ""); !errors.Is(err, lost) {
			t.Errorf("error = %v", err)
		}
		if err := late(); !apierrors.IsConflict(err) {
			t.Errorf("the late deletion: %v", err)
		}
		c.wantState(false, false)
	})
}

func TestRecreatedAddonIsNotDeleted(t *testing.T) {
	c := newCluster(t, func(a *addons.Addon) { a.Finalizers = nil })
	c.beforeDelete = func() {
		if err := c.Client.Delete(t.Context(), c.read()); err != nil {
			t.Fatal(err)
		}
		other := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: "demo"}, Spec: addons.AddonSpec{Namespace: "demo", Source: addons.AddonSource{Git: &addons.GitSource{Repo: "/srv/apps", Path: "demo"}}}}
		if err := c.Create(t.Context(), other); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := request.Remove(t.Context(), c, "demo", true, ""); !errors.Is(err, request.ErrGone) {
		t.Errorf("error = %v", err)
	}
	c.wantState(false, false)
}

// TestConcurrentDeletionsWithOppositeSettings races two deletions with opposite uninstall settings. Exactly one must succeed, and its
// setting must apply.
func TestConcurrentDeletionsWithOppositeSettings(t *testing.T) {
	for range 10 {
		c := newCluster(t)
		errs := map[bool]error{}
		var all sync.WaitGroup
		var mu sync.Mutex
		for _, uninstall := range []bool{true, false} {
			all.Go(func() {
				_, err := request.Remove(t.Context(), c, "demo", uninstall, "")
				mu.Lock()
				defer mu.Unlock()
				errs[uninstall] = err
			})
		}
		all.Wait()
		won := errs[true] == nil
		if (errs[false] == nil) == won || !errors.Is(errs[!won], request.ErrAlreadyDeleting) || !strings.Contains(errs[!won].Error(), "delete Addon demo") {
			t.Fatalf("uninstalling: %v, keeping: %v", errs[true], errs[false])
		}
		c.wantState(true, won)
		c.patch(`{"metadata":{"finalizers":null}}`)
	}
}
