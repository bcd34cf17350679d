package proxy_test

import (
	"context"
	"errors"
	"testing"

	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/converter"
	"go.temporal.io/sdk/testsuite"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
)

// losingReplies applies a patch and then fails, as if the worker had stopped.
type losingReplies struct{ client.Client }

func (c losingReplies) Patch(ctx context.Context, o client.Object, patch client.Patch, options ...client.PatchOption) error {
	return errors.Join(c.Client.Patch(ctx, o, patch, options...), errors.New("connection lost"))
}

func TestARestoredMemberSurvivesACrashWhileItIsRecreated(t *testing.T) {
	a, ns := newActivities(t)
	a.Cluster = "here"
	p := managed(ns, "member")
	p.Finalizers = []string{crawl.Finalizer}
	p.OwnerReferences = []metav1.OwnerReference{{APIVersion: crawl.GroupVersion.String(), Kind: "ProxyPool", Name: "pool", UID: "before-the-restore", Controller: new(true)}}
	kube.SetOrigin(p, "original", "here")
	ref := create(t, a, p)
	p.Status.InstanceUID = "original"
	if err := errors.Join(a.Client.Status().Update(t.Context(), p), a.Client.Delete(t.Context(), p)); err != nil {
		t.Fatal(err)
	}
	var recorded *crawl.Proxy
	attempt := func(c client.Client) error {
		env := new(testsuite.WorkflowTestSuite).NewTestActivityEnvironment()
		if recorded != nil {
			env.SetHeartbeatDetails(recorded)
		}
		env.SetOnActivityHeartbeatListener(func(_ *activity.Info, details converter.EncodedValues) { _ = details.Get(&recorded) })
		a.Client = c
		env.RegisterActivity(a.Claim)
		_, err := env.ExecuteActivity(a.Claim, ref)
		return err
	}
	admin := a.Client
	// A local activity has no heartbeat to record the Proxy in, so it must leave the work to the regular one.
	local := new(testsuite.WorkflowTestSuite).NewTestActivityEnvironment()
	if _, err := local.ExecuteLocalActivity(a.Claim, ref); err == nil {
		t.Fatal("the local attempt succeeded, want its refusal")
	}
	if err := attempt(losingReplies{admin}); err == nil {
		t.Fatal("the first attempt succeeded, want its error")
	}
	var next crawl.Proxy
	if err := errors.Join(attempt(admin), admin.Get(t.Context(), client.ObjectKeyFromObject(p), &next)); err != nil {
		t.Fatal(err)
	}

	if next.UID == p.UID || len(next.OwnerReferences) > 0 || kube.OriginOf(&next).UID != "original" {
		t.Errorf("the copy is %+v, want a new Proxy without an owner that refers to the original instance", next.ObjectMeta)
	}
}
