//go:build soak

package addons_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/localtest"
)

// brokenAddon is the only add-on that may cause a notification.
const brokenAddon = "broken"

// bootstrap is one seed's cluster. It has no node, and its operators act only within calls of until.
type bootstrap struct {
	env
	repo      *importedRepository
	seed      int
	random    *rand.Rand
	dynamic   dynamic.Interface
	processes *child.Group
	// initial holds the objects that the empty cluster had.
	initial        map[types.UID]bool
	statuses       map[string]addons.AddonStatus
	brokenReported atomic.Bool

	// due is when an operator will handle an object, and handled whether it has. The keys are KIND/NAME.
	due     map[string]time.Time
	handled map[string]bool

	// states holds the last line of each subject in the test's log.
	states           map[string]string
	started, changed time.Time
}

func newBootstrap(t *testing.T, repo *importedRepository, seed int) *bootstrap {
	repo.starting.Lock()
	defer repo.starting.Unlock()

	b := &bootstrap{
		env: ownEnv(t), repo: repo, seed: seed, random: seededRandom(seed, "order"), started: time.Now(),
		initial: map[types.UID]bool{}, statuses: map[string]addons.AddonStatus{},
		due: map[string]time.Time{}, handled: map[string]bool{}, states: map[string]string{},
	}
	b.dynamic = dynamic.NewForConfigOrDie(b.config)

	for resource := range bootstrapObjects {
		for _, o := range b.list(resource) {
			b.initial[o.GetUID()] = true
		}
	}

	receiver := httptest.NewServer(http.HandlerFunc(b.receive))
	t.Cleanup(receiver.Close)
	b.must(b.client.Create(t.Context(), &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "fairlead-system", Name: "receiver"},
		StringData: map[string]string{"url": receiver.URL, "signingKey": "whsec_" + strings.Repeat("A", 32)},
	}))

	// Sweeps are effectively off, so that they cannot hide a missed retry.
	cache := t.TempDir()
	b.processes = newGroup(t)
	b.launch("worker", append([]string{localtest.Fairlead(t), "worker", "--cache-dir", cache}, b.flags...)...)
	b.launch("starter", append([]string{localtest.Fairlead(t), "starter", "--addon-sweep-interval=24h", "--notify=receiver"}, b.flags...)...)

	return b
}

func (b *bootstrap) launch(name string, command ...string) {
	// If the test runs in a pod, Traefik would prefer that pod's cluster to KUBECONFIG.
	_, err := b.processes.Start(child.Spec{
		Name: name, Command: command, Grace: time.Second, KeepsNothing: true,
		Env: []string{"KUBECONFIG=" + b.kubeconfig, "KUBERNETES_SERVICE_HOST=", "HOME=" + b.home},
	})
	b.must(err)
}

func (b *bootstrap) receive(_ http.ResponseWriter, request *http.Request) {
	var n struct {
		Type, Name, Message string
		Resolved            bool
	}

	switch err := json.NewDecoder(request.Body).Decode(&n); {
	case err != nil:
		b.Errorf("read a notification: %v", err)
	case n.Name == brokenAddon:
		b.brokenReported.Store(true)
	case !n.Resolved:
		b.Errorf("unexpected notification %s for %s: %s", n.Type, n.Name, n.Message)
	}
}

// until runs the operators until ok is true. It fails if nothing changes for the usual timeout, or after four of those.
func (b *bootstrap) until(what string, ok func() bool) {
	b.Helper()

	err := wait.PollUntilContextTimeout(b.Context(), time.Second, 4*timeout, true, func(context.Context) (bool, error) {
		b.operate()

		var list addons.AddonList
		b.must(b.client.List(b.Context(), &list))

		for _, a := range list.Items {
			b.statuses[a.Name] = a.Status
			state := fmt.Sprintf("%s: %s", a.Status.Phase, a.Status.Message)

			if health := a.Status.Health; health != nil {
				state += fmt.Sprintf("; %s %s", health.Status, health.Message)
			}

			b.record(a.Name, state)
		}

		if time.Since(b.changed) > timeout {
			return false, fmt.Errorf("nothing has changed for %s", timeout)
		}

		return ok(), nil
	})
	if err != nil {
		b.Fatalf("wait until %s: %v", what, err)
	}
}

// all reports whether the status of each named add-on satisfies ok.
func (b *bootstrap) all(names []string, ok func(*addons.AddonStatus) bool) bool {
	return !slices.ContainsFunc(names, func(name string) bool {
		status := b.statuses[name]
		return !ok(&status)
	})
}

// record logs the state of a subject if it has changed.
func (b *bootstrap) record(subject, state string) {
	if b.states[subject] != state {
		b.states[subject] = state
		b.changed = time.Now()
		b.Logf("%4.0fs %s: %s", time.Since(b.started).Seconds(), subject, state)
	}
}

// list returns the objects of RESOURCE.VERSION.GROUP by namespace and name, or none if it is not served yet.
func (b *bootstrap) list(resource string) map[string]*unstructured.Unstructured {
	parsed, _ := schema.ParseResourceArg(resource)

	list, err := b.dynamic.Resource(*parsed).List(b.Context(), metav1.ListOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}

	b.must(err)

	objects := map[string]*unstructured.Unstructured{}
	for _, o := range list.Items {
		objects[path.Join(o.GetNamespace(), o.GetName())] = &o
	}

	return objects
}
