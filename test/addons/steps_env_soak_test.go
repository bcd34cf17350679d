//go:build soak

package addons_test

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/converter"
	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/compat"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/historytest"
	"example.com/fairlead/temporal/wire"
	addonworkflow "example.com/fairlead/workflows/addon"
)

const storeGroup = "interrupted.example.com"

// interruptedSync is one add-on of TestSoakCompatUpgradeAtEachStepOfASync.
type interruptedSync struct {
	operator

	temporal temporalclient.Client
	release  compat.Release
	// released is the add-on's run when the release stopped.
	released compat.Run
	// stoppedAt is a time between the release's stop and the current binary's start.
	stoppedAt time.Time
	// awaitStop waits until the release has stopped, and awaitStart until the current binary has started.
	awaitStop, awaitStart func()
	// stalledHook names a Job that does not finish, and failingHook one that fails once.
	stalledHook, failingHook atomic.Value

	mu sync.Mutex
	// started has the name of each Job that was created, in order.
	started []string
}

// upgradeWhen waits for a state, and then for the upgrade of Fairlead.
func (s *interruptedSync) upgradeWhen(what string, reached func(addons.AddonStatus) bool) {
	s.Helper()
	s.stopWhen(what, reached)
	s.awaitStart()
}

// stopWhen waits for a state, and then for the release to stop. It checks that the release stopped in that state.
func (s *interruptedSync) stopWhen(what string, reached func(addons.AddonStatus) bool) {
	s.Helper()
	s.await(what, reached)
	s.awaitStop()
	s.stoppedAt = time.Now()

	if st := s.current().Status; !reached(st) {
		s.Fatalf("the release stopped at %s: %s; want that %s", st.Phase, st.Message, what)
	}

	// A repeated hook would reuse its finished Job unnoticed. Delete those, as ttlSecondsAfterFinished does.
	s.must(s.client.DeleteAllOf(s.Context(), &batchv1.Job{}, client.InNamespace(s.name),
		client.MatchingFields{"status.successful": "1"}, client.PropagationPolicy(metav1.DeletePropagationBackground)))

	s.released = compat.Track(s.T, s.temporal, s.workflowID())
}

// awaitMigration waits until the release's run has been restarted, or checks that it continues if its plan version is
// supported.
func (s *interruptedSync) awaitMigration() {
	s.Helper()
	s.released.AwaitUpgrade(s.T, s.temporal, s.release.RestartsAddons())
}

// storesReleases reports whether the release wrote status.releases.
func (s *interruptedSync) storesReleases() bool { return s.release.AtLeast(compat.V030) }

// awaitResumedActivity waits until the new worker runs the activity that the release left unfinished. That is a retry,
// or a new activity if the release has handed its wait over, or the workflow was restarted.
func (s *interruptedSync) awaitResumedActivity() {
	s.awaitMigration()

	eventually.Within(s, "the activity resumes", timeout, func() bool {
		operation := s.current().Status.Operation
		if operation == "" {
			return false
		}

		// The status of a restarted workflow may name an operation that is terminated, or has yet to start.
		described, err := s.temporal.DescribeWorkflow(s.Context(), operation, "")
		if err != nil || described.RawResponse.GetWorkflowExecutionInfo().GetCloseTime() != nil {
			return false
		}

		pending := described.RawResponse.GetPendingActivities()
		if len(pending) == 0 || pending[0].GetState() != enumspb.PENDING_ACTIVITY_STATE_STARTED {
			return false
		}

		return pending[0].GetLastStartedTime().AsTime().After(s.stoppedAt)
	})
}

func (s *interruptedSync) syncUntilHook(name string) {
	s.stalledHook.Store(name)
	s.patchAddon(`{"spec":{"values":"v: b"}}`)
	eventually.Within(s, "the hook runs", timeout, func() bool { return strings.HasSuffix(s.startedHooks(), name) })
}

// syncUntilHealthWait adds a Deployment whose pod is not ready.
func (s *interruptedSync) syncUntilHealthWait(limit string) {
	s.patchAddon(fmt.Sprintf(`{"spec":{"values":"{v: b, web: true}","remediation":{"rollback":true,"timeout":%q}}}`, limit))
	s.await("the sync waits for health", waitsForHealth)
	s.setPods("web", 1, 0)
}

// wantFinished waits until the value b is synced, checks the Jobs that ran, and returns the last history entry.
func (s *interruptedSync) wantFinished(hooks string) addons.HistoryEntry {
	s.Helper()

	st := s.await("the sync finishes", inPhase(addons.PhaseSynced))
	s.wantEqual("the cluster", s.app()+" "+s.stores(), "b b b")
	s.wantEqual("hooks", s.startedHooks(), hooks)

	if s.storesReleases() {
		s.wantEqual("releases", releases(st), "1 install Succeeded, 2 upgrade Succeeded")
	}

	if s.release.AtLeast(compat.V090) {
		s.wantStoreMarkedAsChanged()
	}

	s.wantEqual("hooks after the health has changed", s.startedHooks(), hooks)

	return st.History[len(st.History)-1]
}

func (s *interruptedSync) wantStoreMarkedAsChanged() {
	s.Helper()

	// Pending counts only if the inventory says that the Store has changed recently.
	s.reportFirstStore("Pending")
	s.await("the changed Store is progressing", func(st addons.AddonStatus) bool {
		return st.Health.Status == addons.HealthProgressing && strings.Contains(st.Health.Message, "Pending")
	})
	s.reportFirstStore("Ready")
	s.awaitHealth(addons.HealthHealthy)
}

func (s *interruptedSync) wantNextEditSynced() {
	before := s.startedHooks()
	s.wantSyncChild(s.temporal, s.edit(`{"spec":{"values":"v: c","manualSync":false}}`, addons.PhaseSynced))
	s.wantEqual("the cluster after the next edit", s.app()+" "+s.stores(), "c c c")
	s.wantEqual("hooks after the next edit", s.startedHooks(), before+" "+upgradeHooks)

	eventually.Sees(s, fmt.Sprint("the current run has version ", addonworkflow.Version), timeout, func() (bool, string) {
		history, err := historytest.Read(s.Context(), s.temporal, s.workflowID(), "")
		s.must(err)

		var in struct{ Version int }

		started := history.GetEvents()[0].GetWorkflowExecutionStartedEventAttributes()
		s.must(converter.GetDefaultDataConverter().FromPayloads(started.GetInput(), &in))

		return in.Version == addonworkflow.Version, fmt.Sprint("version ", in.Version)
	})
}

func (s *interruptedSync) current() *addons.Addon {
	a := s.addon()
	s.must(s.client.Get(s.Context(), client.ObjectKeyFromObject(a), a))

	return a
}

func (s *interruptedSync) workflowID() string {
	return wire.AddonID(wire.AddonRef{Name: s.name, UID: string(s.current().UID)})
}

// stores returns the values of the chart's two custom resources.
func (s *interruptedSync) stores() string {
	const kind = "Store.v1." + storeGroup

	return s.field(kind, "first", "spec", "v") + " " + s.field(kind, "second", "spec", "v")
}

func (s *interruptedSync) reportFirstStore(phase string) {
	s.kubectl("patch", "stores."+storeGroup, "first", "--subresource=status", "--type=merge", "-p", "status: {phase: "+phase+"}")
}

func (s *interruptedSync) startedHooks() string {
	s.mu.Lock()
	defer s.mu.Unlock()

	return strings.Join(s.started, " ")
}

// runHooks stands in for a node until the test ends. No Job finishes without it, so it sees each run of a hook.
func (s *interruptedSync) runHooks() {
	fails := map[types.UID]bool{}
	poll := func(ctx context.Context) {
		var jobs batchv1.JobList

		_ = s.client.List(ctx, &jobs, client.InNamespace(s.name)) // the next poll retries

		for _, job := range jobs.Items {
			if _, seen := fails[job.UID]; !seen {
				fails[job.UID] = s.failingHook.CompareAndSwap(job.Name, "")

				s.mu.Lock()
				s.started = append(s.started, job.Name)
				s.mu.Unlock()
			}

			if fails[job.UID] {
				job.Spec.Template.Spec.Containers[0].Image += ":fail"
			}

			if len(job.Status.Conditions) == 0 && s.stalledHook.Load() != job.Name {
				_ = s.finishJob(&job) // the next poll retries
			}
		}
	}

	var running sync.WaitGroup

	s.Cleanup(running.Wait)
	running.Go(func() { wait.UntilWithContext(s.Context(), poll, 500*time.Millisecond) })
}

// writeFault is what a webhook does to a write.
type writeFault int

const (
	stallWrite writeFault = iota
	refuseWrite
)

// blockSecondStore serves a webhook that blocks the creation of the second Store until admit is called. It admits dry runs.
func (s *interruptedSync) blockSecondStore(fault writeFault) (admit func()) {
	blocking, admit := context.WithCancel(s.Context())
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview

		if json.NewDecoder(r.Body).Decode(&review) != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}

		dryRun := *review.Request.DryRun
		if fault == stallWrite && !dryRun {
			<-blocking.Done()
		}

		review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: dryRun || blocking.Err() != nil}
		_ = json.NewEncoder(w).Encode(review) // the API server reports a broken reply
	}))
	s.Cleanup(server.Close)

	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	s.must(s.client.Create(s.Context(), &registrationv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: s.name},
		Webhooks: []registrationv1.ValidatingWebhook{{
			Name:           storeGroup,
			ClientConfig:   registrationv1.WebhookClientConfig{URL: &server.URL, CABundle: ca},
			ObjectSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"store": s.name + "-second"}},
			Rules: []registrationv1.RuleWithOperations{{
				Operations: []registrationv1.OperationType{registrationv1.Create},
				Rule:       registrationv1.Rule{APIGroups: []string{storeGroup}, APIVersions: []string{"v1"}, Resources: []string{"stores"}},
			}},
			SideEffects:             new(registrationv1.SideEffectClassNone),
			TimeoutSeconds:          new(int32(30)),
			AdmissionReviewVersions: []string{"v1"},
		}},
	}))

	return admit
}

// barrier pauses a fixed number of goroutines while another one acts.
type barrier struct {
	arrivals sync.WaitGroup
	opened   chan struct{}
}

func newBarrier(members int) *barrier {
	b := &barrier{opened: make(chan struct{})}
	b.arrivals.Add(members)

	return b
}

// member returns the function with which one goroutine waits for the barrier to open. Further calls of it do nothing.
func (b *barrier) member() (await func()) {
	return sync.OnceFunc(func() {
		b.arrivals.Done()
		<-b.opened
	})
}

// openAfter waits for all members, calls act, and lets them continue.
func (b *barrier) openAfter(act func()) {
	defer close(b.opened)

	b.arrivals.Wait()
	act()
}
