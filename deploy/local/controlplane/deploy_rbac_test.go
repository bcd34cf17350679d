package controlplane_test

import (
	"crypto/rand"
	"fmt"
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const system = "fairlead-system"

// account returns credentials for a service account of deploy/rbac. It uses a token, as a pod does, and not
// impersonation: the tests impersonate from this account, and impersonation cannot be nested.
func account(t *testing.T, name string) *rest.Config {
	t.Helper()
	config := localtest.ControlPlane(t)
	if err := controlplane.Apply(t.Context(), config, deploy.Files, "rbac/*.yaml"); err != nil {
		t.Fatal(err)
	}
	token := &authenticationv1.TokenRequest{}
	of := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: system, Name: name}}
	if err := localtest.Client(t, config).SubResource("token").Create(t.Context(), of, token); err != nil {
		t.Fatal(err)
	}
	limited := rest.AnonymousClientConfig(config)
	limited.BearerToken = token.Status.Token
	awaitRoles(t, localtest.Client(t, limited))
	return limited
}

// awaitRoles waits until the authorizer has picked up the roles that were just applied. It checks one
// permission from each role that the tests need.
func awaitRoles(t *testing.T, c client.Client) {
	t.Helper()
	for _, right := range []authorizationv1.ResourceAttributes{
		{Verb: "delete", Group: addons.GroupVersion.Group, Resource: "addons"},
		{Verb: "get", Resource: "configmaps", Namespace: system},
		{Verb: "create", Resource: "secrets", Namespace: system},
	} {
		eventually.Until(t, fmt.Sprintf("the account may %s %s", right.Verb, right.Resource), func() bool {
			review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: &right}}
			return c.Create(t.Context(), review) == nil && review.Status.Allowed
		})
	}
}

const addonAccount = "system:serviceaccount:" + system + ":rendimiento-addons"

func TestWorkerCanImpersonateOnlyTheAddonAccount(t *testing.T) {
	worker := account(t, "fairlead")
	elsewhere := localtest.Namespace(t, localtest.Client(t, localtest.ControlPlane(t)), "elsewhere")
	for name, test := range map[string]struct {
		as      rest.ImpersonationConfig
		allowed bool
	}{
		"the add-on account":                   {as: rest.ImpersonationConfig{UserName: addonAccount}, allowed: true},
		"an administrator":                     {as: rest.ImpersonationConfig{UserName: "kubernetes-admin"}},
		"a controller":                         {as: rest.ImpersonationConfig{UserName: "system:serviceaccount:kube-system:clusterrole-aggregation-controller"}},
		"another account of its namespace":     {as: rest.ImpersonationConfig{UserName: "system:serviceaccount:fairlead-system:default"}},
		"the same name in another one":         {as: rest.ImpersonationConfig{UserName: "system:serviceaccount:" + elsewhere + ":rendimiento-addons"}},
		"the add-on account in system:masters": {as: rest.ImpersonationConfig{UserName: addonAccount, Groups: []string{"system:masters"}}},
	} {
		t.Run(name, func(t *testing.T) {
			config := rest.CopyConfig(worker)
			config.Impersonate = test.as
			// Every user may create a SelfSubjectReview.
			who := &authenticationv1.SelfSubjectReview{}
			err := localtest.Client(t, config).Create(t.Context(), who)
			if test.allowed && (err != nil || who.Status.UserInfo.Username != test.as.UserName) {
				t.Errorf("the worker is %s (%v)", who.Status.UserInfo.Username, err)
			}
			if !test.allowed && !apierrors.IsForbidden(err) {
				t.Errorf("the worker is %s (%v), want a refusal", who.Status.UserInfo.Username, err)
			}
		})
	}
}

func TestOnlyAddonAccountIsClusterAdmin(t *testing.T) {
	worker := account(t, "fairlead")
	addonWorker := rest.CopyConfig(worker)
	addonWorker.Impersonate.UserName = addonAccount
	// RBAC allows granting only the permissions that the caller holds.
	everything := &rbacv1.ClusterRole{
		ObjectMeta: metav1.ObjectMeta{GenerateName: "everything-"},
		Rules:      []rbacv1.PolicyRule{{APIGroups: []string{"*"}, Resources: []string{"*"}, Verbs: []string{"*"}}},
	}
	if err := localtest.Client(t, worker).Create(t.Context(), everything.DeepCopy()); !apierrors.IsForbidden(err) {
		t.Errorf("the worker can grant all permissions: %v", err)
	}
	if err := localtest.Client(t, addonWorker).Create(t.Context(), everything.DeepCopy()); err != nil {
		t.Errorf("the account of add-ons may not install a role: %v", err)
	}
}

func TestTheWorkerManagesAddons(t *testing.T) {
	a := &addons.Addon{
		ObjectMeta: metav1.ObjectMeta{Name: "kept"},
		Spec:       addons.AddonSpec{Namespace: "web", Source: addons.AddonSource{Git: &addons.GitSource{Repo: "a/b", Path: "web"}}},
	}
	worker := localtest.Client(t, account(t, "fairlead"))
	if err := worker.Create(t.Context(), a); err != nil { // as a GitSync does
		t.Fatal(err)
	}
	before := a.DeepCopy()
	a.Finalizers = []string{addons.Finalizer}
	if err := worker.Patch(t.Context(), a, client.MergeFrom(before)); err != nil {
		t.Errorf("put the finalizer on: %v", err)
	}
	a.Status = addons.AddonStatus{Phase: addons.PhaseSynced, Sequence: 1}
	if err := worker.Status().Update(t.Context(), a); err != nil {
		t.Errorf("publish a status: %v", err)
	}
	if err := worker.List(t.Context(), &addons.AddonList{}); err != nil {
		t.Errorf("list: %v", err)
	}
	watched, err := worker.Watch(t.Context(), &addons.AddonList{})
	if err != nil {
		t.Fatalf("watch: %v", err)
	}
	watched.Stop()
	if err := worker.Delete(t.Context(), a); err != nil { // as the HTTP API does
		t.Errorf("delete: %v", err)
	}
	if err := worker.Get(t.Context(), client.ObjectKeyFromObject(a), a); err != nil {
		t.Fatal(err)
	}
	a.Finalizers = nil
	if err := worker.Update(t.Context(), a); err != nil {
		t.Errorf("take the finalizer off: %v", err)
	}
}

// The add-on engine performs these operations with the worker's own permissions, without impersonation.
func TestWorkerCanStoreSetsAndReadValues(t *testing.T) {
	live := localtest.Client(t, localtest.ControlPlane(t))
	worker := localtest.Client(t, account(t, "fairlead"))

	sets, err := storage.OpenBlobs(t.Context(), storage.BlobOptions{Client: worker, Namespace: system, Clock: clock.RealClock{}, Random: rand.Reader})
	if err != nil {
		t.Fatal(err)
	}
	data := []byte("a plan")

	digest, err := sets.Put(t.Context(), "web", storage.KindPlan, data)
	if err != nil {
		t.Fatal(err)
	}

	if got, err := sets.Get(t.Context(), "web", storage.KindPlan, digest); err != nil || string(got) != string(data) {
		t.Errorf("the stored plan is %q, %v", got, err)
	}
	if err := sets.Drop(t.Context(), "web"); err != nil {
		t.Errorf("drop an add-on's stored sets: %v", err)
	}

	elsewhere := localtest.Namespace(t, live, "elsewhere")
	for namespace, allowed := range map[string]bool{system: true, elsewhere: false} {
		values := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "values"}}
		if err := live.Create(t.Context(), values); err != nil {
			t.Fatal(err)
		}
		err := worker.Get(t.Context(), client.ObjectKeyFromObject(values), values)
		if allowed && err != nil || !allowed && !apierrors.IsForbidden(err) {
			t.Errorf("reading values of namespace %s gave %v, want it allowed: %v", namespace, err, allowed)
		}
		if err := worker.Delete(t.Context(), values); !apierrors.IsForbidden(err) {
			t.Errorf("deleting them gave %v", err)
		}
	}
}
