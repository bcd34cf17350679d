package request_test

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/request"
)

var planA, planB = strings.Repeat("a", 52), strings.Repeat("b", 52)

// signerWith returns a signing function for key.
func signerWith(key string) func([]byte) string {
	return func(data []byte) string {
		sum := sha256.Sum256(append([]byte(key), data...))
		return hex.EncodeToString(sum[:])
	}
}

// createAddon creates an Addon whose status has the given pending plan, or no plan if it is empty.
func createAddon(t *testing.T, c client.Client, name, plan string) *addons.Addon {
	t.Helper()
	a := &addons.Addon{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: addons.AddonSpec{
			Namespace: "default",
			Source:    addons.AddonSource{Git: &addons.GitSource{Repo: "example/addons", Path: "."}},
		},
	}
	if err := c.Create(t.Context(), a, client.FieldOwner("maker")); err != nil {
		t.Fatal(err)
	}
	setPlan(t, c, a, plan)
	return a
}

// setPlan writes plan to the status of a. With an empty plan, the phase is Synced.
func setPlan(t *testing.T, c client.Client, a *addons.Addon, plan string) {
	t.Helper()
	a.Status = addons.AddonStatus{Phase: addons.PhaseSynced}
	if plan != "" {
		a.Status.Phase, a.Status.Plan = addons.PhaseOutOfSync, &addons.Plan{Hash: plan}
	}
	if err := c.Status().Update(t.Context(), a); err != nil {
		t.Fatal(err)
	}
}

// setFailed marks the sync of the current generation as failed.
func setFailed(t *testing.T, c client.Client, a *addons.Addon, message string) {
	t.Helper()
	a.Status.Phase, a.Status.Message, a.Status.ObservedGeneration = addons.PhaseError, message, a.Generation
	a.Status.NextTry = new(metav1.Now())
	if err := c.Status().Update(t.Context(), a); err != nil {
		t.Fatal(err)
	}
}

// approver holds the results of Approver.
type approver struct {
	Who      string
	Verified bool
}

func approverOf(a *addons.Addon) approver {
	who, verified := request.Approver(a, signerWith("right"))
	return approver{who, verified}
}

func editAs(t *testing.T, c client.Client, a *addons.Addon, who string, change func(*addons.Addon)) {
	t.Helper()
	before := a.DeepCopy()
	change(a)
	if err := c.Patch(t.Context(), a, client.MergeFrom(before), client.FieldOwner(who)); err != nil {
		t.Fatal(err)
	}
}

func TestAsk(t *testing.T) {
	c := localtest.Client(t, localtest.ControlPlane(t))
	ask := func(t *testing.T, a *addons.Addon, r request.Approval) (*addons.Addon, error) {
		t.Helper()
		return request.Approve(t.Context(), c, a.Name, string(a.UID), r)
	}
	must := func(t *testing.T, a *addons.Addon, r request.Approval) *addons.Addon {
		t.Helper()
		got, err := ask(t, a, r)
		if err != nil {
			t.Fatal(err)
		}
		return got
	}
	signed := func(who string) request.Approval { return request.Approval{Who: who, Sign: signerWith("right")} }

	t.Run("the plan that the status shows", func(t *testing.T) {
		got := must(t, createAddon(t, c, "shown", planA), signed("alice"))
		if got.Spec.Approve != planA {
			t.Errorf("approved %q", got.Spec.Approve)
		}
		if diff := cmp.Diff(approver{"alice", true}, approverOf(got)); diff != "" {
			t.Errorf("who (-want +got):\n%s", diff)
		}
	})
	t.Run("an unsigned approval is not verified", func(t *testing.T) {
		got := must(t, createAddon(t, c, "unproved", planA), request.Approval{Plan: planA, Who: "bob"})
		if diff := cmp.Diff(approver{"bob", false}, approverOf(got)); diff != "" {
			t.Errorf("who (-want +got):\n%s", diff)
		}
	})
	t.Run("approving twice writes once and retains the first approver", func(t *testing.T) {
		first := must(t, createAddon(t, c, "twice", planA), signed("alice"))
		second := must(t, first, signed("bob"))

		third := must(t, first, request.Approval{Who: "carol"})
		if first.ResourceVersion != second.ResourceVersion || first.ResourceVersion != third.ResourceVersion {
			t.Error("the object was written again")
		}
	})
	t.Run("a signed approval replaces an unsigned one", func(t *testing.T) {
		first := must(t, createAddon(t, c, "proved-later", planA), request.Approval{Who: "bob"})
		if diff := cmp.Diff(approver{"alice", true}, approverOf(must(t, first, signed("alice")))); diff != "" {
			t.Errorf("who (-want +got):\n%s", diff)
		}
	})
	t.Run("a repeated call after the plan was applied", func(t *testing.T) {
		a := must(t, createAddon(t, c, "applied", planA), signed("alice"))
		setPlan(t, c, a, "")
		must(t, a, request.Approval{Plan: planA, Who: "alice"})

		if _, err := ask(t, a, signed("alice")); !errors.Is(err, request.ErrNoPlan) || !strings.Contains(err.Error(), "Synced") {
			t.Errorf("the plan that is shown: %v", err)
		}
	})
	t.Run("a blocked plan cannot be approved", func(t *testing.T) {
		a := createAddon(t, c, "blocked", planA)
		a.Status.Phase, a.Status.Message = addons.PhaseBlocked, "set adopt"
		if err := c.Status().Update(t.Context(), a); err != nil {
			t.Fatal(err)
		}

		if _, err := ask(t, a, signed("alice")); !errors.Is(err, request.ErrNoPlan) || !strings.Contains(err.Error(), "Blocked: set adopt; approving the plan does not unblock it") {
			t.Errorf("error: %v", err)
		}
	})
	t.Run("an error that no retry fixes cannot be approved", func(t *testing.T) {
		a := createAddon(t, c, "cyclic", planA)
		a.Status.Phase, a.Status.Message = addons.PhaseError, "a cycle"
		if err := c.Status().Update(t.Context(), a); err != nil {
			t.Fatal(err)
		}

		if _, err := ask(t, a, signed("alice")); !errors.Is(err, request.ErrNoPlan) || !strings.HasSuffix(err.Error(), "a cycle; approving the plan does not unblock it") {
			t.Errorf("error: %v", err)
		}
	})
	t.Run("a failed sync is retried once", func(t *testing.T) {
		a := must(t, createAddon(t, c, "failed", planA), signed("alice"))
		setFailed(t, c, a, "a webhook refuses")

		again := must(t, a, request.Approval{Who: "bob"})
		if again.Generation <= a.Generation || again.Spec.Approve != planA {
			t.Errorf("generation %d after %d, approved %q", again.Generation, a.Generation, again.Spec.Approve)
		}
		if diff := cmp.Diff(approver{"alice", true}, approverOf(again)); diff != "" {
			t.Errorf("approver (-want +got):\n%s", diff)
		}
		if twice := must(t, a, signed("bob")); twice.Generation != again.Generation {
			t.Error("a pending retry was requested again")
		}
	})
	t.Run("a failure without a plan is retried, and nothing is approved", func(t *testing.T) {
		a := createAddon(t, c, "unseen", "")
		setFailed(t, c, a, "the chart has no version 9")

		for _, plan := range []string{"", "none"} {
			before := a
			a = must(t, a, request.Approval{Plan: plan})

			if a.Inputs(nil) == before.Inputs(nil) || a.Generation != before.Generation {
				t.Errorf("plan %q: annotations = %v, spec = %+v, want new inputs and the same spec", plan, a.Annotations, a.Spec)
			}
		}

		_, err := ask(t, a, request.Approval{Plan: planA})
		if !errors.Is(err, request.ErrNoPlan) || !strings.Contains(err.Error(), "no version 9; to retry now") {
			t.Errorf("error: %v", err)
		}
	})
	t.Run("a retry that arrives after the new plan is refused", func(t *testing.T) {
		if _, err := ask(t, createAddon(t, c, "recovered", planA), request.Approval{Plan: "none"}); !errors.Is(err, request.ErrOtherPlan) {
			t.Errorf("error: %v", err)
		}
	})
	t.Run("another plan is refused, and both are named", func(t *testing.T) {
		_, err := ask(t, createAddon(t, c, "moved", planB), request.Approval{Plan: planA})
		if !errors.Is(err, request.ErrOtherPlan) {
			t.Fatalf("error: %v", err)
		}
		for _, words := range []string{planA, planB, "fairlead addon diff moved"} {
			if !strings.Contains(err.Error(), words) {
				t.Errorf("%q is not in: %v", words, err)
			}
		}
	})
	t.Run("a suspended add-on is refused", func(t *testing.T) {
		a := createAddon(t, c, "suspended", planA)
		editAs(t, c, a, "someone", func(a *addons.Addon) { a.Spec.Suspend = true })

		if _, err := ask(t, a, signed("alice")); !errors.Is(err, request.ErrSuspended) {
			t.Errorf("error: %v", err)
		}
	})
	t.Run("a recreated, deleting or missing Addon is refused", func(t *testing.T) {
		a := createAddon(t, c, "going", planA)
		editAs(t, c, a, "someone", func(a *addons.Addon) { a.Finalizers = []string{"example.com/other"} })

		if _, err := request.Approve(t.Context(), c, a.Name, "another", signed("alice")); !errors.Is(err, request.ErrGone) {
			t.Errorf("another: %v", err)
		}
		if err := c.Delete(t.Context(), a); err != nil {
			t.Fatal(err)
		}

		if _, err := ask(t, a, signed("alice")); !errors.Is(err, request.ErrDeleting) {
			t.Errorf("deleting: %v", err)
		}
		a.Name = "no-such"
		if _, err := ask(t, a, signed("alice")); !errors.Is(err, request.ErrGone) {
			t.Errorf("gone: %v", err)
		}
	})
}

// racingClient simulates a concurrent write by calling beforePatch once, just before its next patch.
type racingClient struct {
	client.Client
	beforePatch func()
}

func (o *racingClient) Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
	if first := o.beforePatch; first != nil {
		o.beforePatch = nil
		first()
	}
	return o.Client.Patch(ctx, obj, patch, opts...)
}

func TestPlanChangedConcurrentlyIsNotApproved(t *testing.T) {
	c := localtest.Client(t, localtest.ControlPlane(t))
	a := createAddon(t, c, "racing", planA)
	racing := &racingClient{Client: c, beforePatch: func() { setPlan(t, c, a, planB) }}
	if _, err := request.Approve(t.Context(), racing, "racing", "", request.Approval{Plan: planA}); !errors.Is(err, request.ErrOtherPlan) {
		t.Errorf("error: %v", err)
	}
	racing.beforePatch = func() {
		editAs(t, c, a, "someone", func(a *addons.Addon) { a.Labels = map[string]string{"example.com/other": "kept"} })
	}

	got, err := request.Approve(t.Context(), racing, "racing", "", request.Approval{Who: "alice"})
	if err != nil || got.Spec.Approve != planB || got.Labels["example.com/other"] != "kept" {
		t.Errorf("after a concurrent write: %+v, %v", got, err)
	}
}

func TestApprover(t *testing.T) {
	c := localtest.Client(t, localtest.ControlPlane(t))
	signedBy := func(t *testing.T, name string, key string) *addons.Addon {
		t.Helper()
		a := createAddon(t, c, name, planA)

		got, err := request.Approve(t.Context(), c, a.Name, "", request.Approval{Who: "alice", Sign: signerWith(key)})
		if err != nil {
			t.Fatal(err)
		}
		return got
	}
	for name, test := range map[string]struct {
		create func(t *testing.T) *addons.Addon
		want   approver
	}{
		"nobody": {func(t *testing.T) *addons.Addon { return createAddon(t, c, "nobody", planA) }, approver{}},
		"kubectl": {func(t *testing.T) *addons.Addon {
			a := createAddon(t, c, "by-hand", planA)
			editAs(t, c, a, "kubectl-patch", func(a *addons.Addon) { a.Spec.Approve = planA })
			return a
		}, approver{"kubectl-patch", false}},
		"a request to sync": {func(t *testing.T) *addons.Addon {
			a := createAddon(t, c, "requested", planA)
			editAs(t, c, a, "kubectl-edit", func(a *addons.Addon) { a.Spec.SyncRequest = 1 })
			return a
		}, approver{"kubectl-edit", false}},
		"a request to sync, after an approval of another plan": {func(t *testing.T) *addons.Addon {
			a := signedBy(t, "requested-later", "right")
			setPlan(t, c, a, planB)
			editAs(t, c, a, "kubectl-edit", func(a *addons.Addon) { a.Spec.SyncRequest = 1 })
			return a
		}, approver{"kubectl-edit", false}},
		"another key": {func(t *testing.T) *addons.Addon { return signedBy(t, "forged-key", "wrong") }, approver{"alice", false}},
		"a signature for another approver": {func(t *testing.T) *addons.Addon {
			a := signedBy(t, "forged-name", "right")
			editAs(t, c, a, "mallory", func(a *addons.Addon) {
				a.Annotations[addons.AnnotationApprovedBy] = strings.Replace(a.Annotations[addons.AnnotationApprovedBy], "alice", "chief", 1)
			})
			return a
		}, approver{"chief", false}},
		"a signature for another plan": {func(t *testing.T) *addons.Addon {
			a := signedBy(t, "forged-plan", "right")
			editAs(t, c, a, "mallory", func(a *addons.Addon) {
				a.Spec.Approve = planB
				a.Annotations[addons.AnnotationApprovedBy] = strings.Replace(a.Annotations[addons.AnnotationApprovedBy], planA, planB, 1)
			})
			return a
		}, approver{"alice", false}},
		"an annotation about another plan": {func(t *testing.T) *addons.Addon {
			a := signedBy(t, "stale", "right")
			editAs(t, c, a, "mallory", func(a *addons.Addon) { a.Spec.Approve = planB })
			return a
		}, approver{"mallory", false}},
		"a signature of another object": {func(t *testing.T) *addons.Addon {
			from, a := signedBy(t, "lender", "right"), createAddon(t, c, "borrower", planA)
			editAs(t, c, a, "mallory", func(a *addons.Addon) { a.Annotations, a.Spec.Approve = from.Annotations, planA })
			return a
		}, approver{"alice", false}},
		"invalid JSON": {func(t *testing.T) *addons.Addon {
			a := signedBy(t, "no-json", "right")
			editAs(t, c, a, "mallory", func(a *addons.Addon) { a.Annotations[addons.AnnotationApprovedBy] = "alice" })
			return a
		}, approver{"fairlead", false}},
	} {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(test.want, approverOf(test.create(t))); diff != "" {
				t.Errorf("who (-want +got):\n%s", diff)
			}
		})
	}
}

func TestLongApproverNameIsTruncated(t *testing.T) {
	c := localtest.Client(t, localtest.ControlPlane(t))
	a := createAddon(t, c, "long-name", planA)

	got, err := request.Approve(t.Context(), c, a.Name, "", request.Approval{Who: strings.Repeat("ä", 1000), Sign: signerWith("right")})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(approver{strings.Repeat("ä", 126), true}, approverOf(got)); diff != "" {
		t.Errorf("who (-want +got):\n%s", diff)
	}
}
