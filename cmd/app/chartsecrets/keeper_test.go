package chartsecrets_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/cmd/app/chartsecrets"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/settingstore"
)

func TestMain(m *testing.M) { os.Exit(localtest.Main(m)) }

type release struct {
	*chartsecrets.Keeper

	t *testing.T
}

func newRelease(t *testing.T) release {
	t.Parallel()

	config := localtest.ControlPlane(t)
	kube := localtest.Client(t, config)
	namespace := localtest.Namespace(t, kube, "generated")

	return release{t: t, Keeper: &chartsecrets.Keeper{
		Kube:      corev1client.NewForConfigOrDie(config),
		Settings:  &settingstore.Store{Client: kube, Key: client.ObjectKey{Namespace: namespace, Name: "f-settings"}},
		Namespace: namespace, Release: "f", Prefix: "f", Components: []string{"tokens"}, Log: localtest.Quiet(),
	}}
}

func (r release) check(err error) {
	r.t.Helper()

	if err != nil {
		r.t.Fatal(err)
	}
}

func (r release) data(component string) map[string]string {
	r.t.Helper()

	secret, err := r.Kube.Secrets(r.Namespace).Get(r.t.Context(), "f-"+component, metav1.GetOptions{})
	r.check(err)

	data := map[string]string{}
	for key, value := range secret.Data {
		data[key] = string(value)
	}

	return data
}

// replace creates the Secret again, as its user would.
func (r release) replace(component string, data map[string]string) {
	r.t.Helper()

	secrets := r.Kube.Secrets(r.Namespace)
	r.check(client.IgnoreNotFound(secrets.Delete(r.t.Context(), "f-"+component, metav1.DeleteOptions{})))

	_, err := secrets.Create(r.t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "f-" + component}, StringData: data}, metav1.CreateOptions{})
	r.check(err)
}

func hashOf(token string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(token))) }

func TestAdoptsOtherTokensButNeverARetiredOne(t *testing.T) {
	r := newRelease(t)
	r.check(r.Reconcile(t.Context()))
	first := r.data("tokens")

	r.replace("tokens", map[string]string{"operator": "restored\n", "crawler": first["crawler"], "read": "other"})
	r.check(r.Reconcile(t.Context()))
	second := r.data("tokens")

	if second["operator"] != "restored\n" || !strings.Contains(second["tokens.yaml"], hashOf("restored")) {
		t.Errorf("tokens = %q, want the restored one, and its hash without the line break", second)
	}

	r.replace("tokens", first)
	r.check(r.Reconcile(t.Context()))

	if diff := cmp.Diff(second, r.data("tokens")); diff != "" {
		t.Errorf("tokens after the retired ones came back (-want +got):\n%s", diff)
	}

	if diff := cmp.Diff(map[string]string{"read": "other"}, r.data("read-token")); diff != "" {
		t.Errorf("the reader's copy (-want +got):\n%s", diff)
	}

	if got, want := r.data("settings")["suppressed-tokens"], hashOf(first["operator"])+"\n"+hashOf(first["read"])+"\n"; got != want {
		t.Errorf("suppressed tokens = %q, want %q", got, want)
	}
}

// The manual of 0.12.0 says to remove the key, and then to run `helm upgrade`.
func TestRetiresATokenWhoseKeyWasRemovedBeforeTheUpgrade(t *testing.T) {
	r := newRelease(t)
	r.replace("tokens", map[string]string{"tokens.yaml": "tokens: [{name: operator, sha256: " + hashOf("leaked") + "}]"})
	r.check(r.Reconcile(t.Context()))

	if got := r.data("settings")["suppressed-tokens"]; got != hashOf("leaked")+"\n" {
		t.Errorf("suppressed tokens = %q, want the hash of the removed one", got)
	}
}

func TestLeavesAUsersSecretWithTheNameOfTheCopy(t *testing.T) {
	r := newRelease(t)
	want := map[string]string{"token": "mine"}

	r.replace("read-token", want)
	r.check(r.Reconcile(t.Context()))

	if diff := cmp.Diff(want, r.data("read-token")); diff != "" {
		t.Errorf("the user's Secret (-want +got):\n%s", diff)
	}
}

func TestReplicasThatStartTogetherRetireNothing(t *testing.T) {
	r := newRelease(t)

	var replicas sync.WaitGroup

	for range 4 {
		replicas.Go(func() { _ = r.Reconcile(t.Context()) }) // all but one may get a conflict
	}

	replicas.Wait()
	r.check(r.Reconcile(t.Context()))

	if got := r.data("generated-state")["retired-tokens"]; got != "" {
		t.Errorf("retired tokens = %q, want none", got)
	}
}
