package request_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/pkg/kube"
)

// afterPatch calls a function with the result of each patch.
type afterPatch struct {
	client.Client

	call func(client.Object)
}

func (c afterPatch) Patch(ctx context.Context, o client.Object, patch client.Patch, options ...client.PatchOption) error {
	err := c.Client.Patch(ctx, o, patch, options...)
	if err == nil {
		c.call(o.DeepCopyObject().(client.Object))
	}

	return err
}

// afterGet calls a function after each read.
type afterGet struct {
	request.Getter

	call func(client.Object)
}

func (c afterGet) Get(ctx context.Context, key client.ObjectKey, o client.Object, options ...client.GetOption) error {
	defer c.call(o)

	return c.Getter.Get(ctx, key, o, options...)
}

// publish writes the status of a reconcile that began at a version of o.
func publish(ctx context.Context, c client.Client, o client.Object, version, message string) error {
	switch o := o.(type) {
	case *addons.GitSync:
		o.Status.ObservedResourceVersion = version
	case *addons.Addon:
		o.Status.ObservedResourceVersion = version
		o.Status.Message = message
	}

	return c.Status().Update(ctx, o)
}

func TestFetchIsAnsweredByAReadThatBeganAfterIt(t *testing.T) {
	config := localtest.ControlPlane(t)
	c := localtest.Client(t, config)
	informers := localtest.Cache(t, config)

	a := createAddon(t, c, "busy", planA)
	a.Labels = map[string]string{addons.LabelGitSync: "busy"}
	g := &addons.GitSync{Name: "busy", Spec: addons.GitSyncSpec{Repo: "example/addons"}}

	if err := errors.Join(c.Update(t.Context(), a), c.Create(t.Context(), g)); err != nil {
		t.Fatal(err)
	}

	// An earlier read ends first. The request's own ends once the waiter has seen that, and after another request.
	var finish func(seen client.Object)

	requester := afterPatch{c, func(o client.Object) {
		requested := o.GetResourceVersion()
		if err := publish(t.Context(), c, o, a.ResourceVersion, "earlier"); err != nil {
			t.Error(err)
		}

		earlier := o.GetResourceVersion()
		once := sync.OnceValue(func() error {
			return errors.Join(request.Refresh(t.Context(), c, o), publish(t.Context(), c, o, requested, "own"))
		})

		finish = func(seen client.Object) {
			if seen.GetResourceVersion() == earlier && once() != nil {
				t.Error(once())
			}
		}
	}}
	cached := afterGet{informers, func(o client.Object) { finish(o) }}

	found, err := request.Fetch(t.Context(), requester, request.Waiter{Cache: cached, Live: c, Informers: informers}, "busy", "")
	if err != nil {
		t.Fatal(err)
	}

	if found.Problem != "" || found.After.Status.Message != "own" || found.Plan() != planA {
		t.Errorf("problem %q, status %q and plan %q, want the waiting plan in the status of the request's own read", found.Problem, found.After.Status.Message, found.Plan())
	}
}

func TestFetchThatTimesOutOffersThePlanOnlyIfGitHasFailed(t *testing.T) {
	scheme, err := kube.Scheme()
	if err != nil {
		t.Fatal(err)
	}

	for name, test := range map[string]struct {
		reason, plan string
		addonReads   bool
		failed       bool
	}{
		"nothing answers":            {reason: "Synced"},
		"only the add-on answers":    {reason: "Synced", addonReads: true},
		"an earlier sync has failed": {reason: "Synced", failed: true},
		"git is known to be down":    {reason: addons.GitSyncFetchFailed, plan: planA},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := &addons.Addon{Name: "web", Labels: map[string]string{addons.LabelGitSync: "main"}}
			a.Status = addons.AddonStatus{Phase: addons.PhaseOutOfSync, Plan: &addons.Plan{Hash: planA}}

			if test.failed {
				a.Status.Phase = addons.PhaseError
				a.Status.NextTry = new(metav1.Now())
			}

			g := &addons.GitSync{Name: "main"}
			g.Status.Conditions = []metav1.Condition{{Type: addons.ConditionReady, Reason: test.reason}}
			c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(a, g).WithStatusSubresource(a, g).Build()

			requester := afterPatch{c, func(o client.Object) {
				if o.GetName() == a.Name && test.addonReads {
					_ = publish(t.Context(), c, o, o.GetResourceVersion(), "read") // a failure shows in the plan
				}
			}}

			found, err := request.Fetch(t.Context(), requester, request.Waiter{Cache: c, Live: c}, a.Name, "")
			if err != nil || found.Plan() != test.plan || !strings.Contains(found.Problem, "has not read git") {
				t.Fatalf("%s: plan %q, problem %q and error %v, want plan %q and a timeout", name, found.Plan(), found.Problem, err, test.plan)
			}

			if _, err := found.Answer(); test.plan == "" && (err == nil || !strings.Contains(err.Error(), "--plan "+planA)) {
				t.Errorf("%s: answer %v, want the command that approves the plan", name, err)
			}
		})
	}
}
