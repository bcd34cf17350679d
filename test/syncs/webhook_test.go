//go:build verify

package syncs_test

import (
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// serveWebhook lets the runs delay and refuse the first and last writes of a sync. Dry runs always pass.
func (s *stack) serveWebhook(t *testing.T) {
	var called atomic.Bool

	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		called.Store(true)
		s.review(w, request)
	}))
	t.Cleanup(server.Close)

	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	must(t, s.kube.Create(t.Context(), &registrationv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: "writes"},
		Webhooks: []registrationv1.ValidatingWebhook{{
			Name:                    "writes.example.com",
			AdmissionReviewVersions: []string{"v1"},
			ClientConfig:            registrationv1.WebhookClientConfig{URL: &server.URL, CABundle: authority},
			SideEffects:             new(registrationv1.SideEffectClassNone),
			FailurePolicy:           new(registrationv1.Ignore),
			TimeoutSeconds:          new(int32(30)),
			ObjectSelector:          &metav1.LabelSelector{MatchLabels: watched},
			MatchConditions:         []registrationv1.MatchCondition{{Name: "stored", Expression: "!request.dryRun"}},
			Rules: []registrationv1.RuleWithOperations{{
				Operations: []registrationv1.OperationType{registrationv1.Create, registrationv1.Update},
				Rule:       registrationv1.Rule{APIGroups: []string{"*"}, APIVersions: []string{"v1"}, Resources: []string{"configmaps", "ingresses"}},
			}},
		}},
	}))

	eventually.Until(t, "the API server calls the webhook", func() bool {
		must(t, s.kube.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, GenerateName: "probe-", Labels: watched}}))
		return called.Load()
	})
}

func (s *stack) review(w http.ResponseWriter, request *http.Request) {
	var (
		review admissionv1.AdmissionReview
		object metav1.PartialObjectMetadata
	)

	if json.NewDecoder(request.Body).Decode(&review) != nil || json.Unmarshal(review.Request.Object.Raw, &object) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}

	review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true}
	s.withRun(review.Request.Namespace, func(r *run) {
		if !r.admit(&object) {
			review.Response.Allowed = false
			review.Response.Result = &metav1.Status{Code: http.StatusForbidden, Message: "refused by policy"}
		}
	})

	_ = json.NewEncoder(w).Encode(review) // the writer may have been killed
}

// admit delays a write while its events happen. After refuseWrites, it refuses the writes of that version.
func (r *run) admit(o *metav1.PartialObjectMetadata) bool {
	at := firstWrite
	if o.Kind == "Ingress" {
		at = lastWrite
	}

	// A sync that is resumed during the delay may admit a later write first.
	arrived := time.Now()

	version := versionOf(o)
	if version > 1 && r.reach(at, version) {
		r.awaitBriefReaction(reactionTime)
	}

	if at == lastWrite && r.writtenAt[version].IsZero() {
		r.writtenAt[version] = arrived
	}

	if version != r.refusing {
		return true
	}

	r.logf("the write of %s v%d is refused", o.Name, version)

	if !r.refused[version] {
		r.refused[version] = true
		r.spawn(func() { r.endRefusal(version) })
	}

	return false
}

// endRefusal admits the writes again once the sync has failed. An apply retries a refused write, so a single refusal
// would not fail it.
func (r *run) endRefusal(version int) {
	r.retries += 2 // the first retry may still be refused
	r.waitUpTo(3*reactionTime, func() bool {
		return slices.ContainsFunc(r.historyOf(version), func(e addons.HistoryEntry) bool { return e.Outcome == addons.OutcomeFailed })
	})

	r.logf("writes are admitted again")
	r.refusing = 0

	// A rollback skips a refused object, and leaves it to the drift check of the next sweep. This signal stands in for that.
	if r.addon.Status.Rollback != nil && r.await(func() bool { return r.addon.Status.Sync == nil || r.uninstalled }) && !r.uninstalled {
		r.check(r.temporal.SignalWorkflow(r.ctx, workflowID(r.addon), "", wire.SignalChanged, wire.AddonDrift{Objects: []string{wire.AllObjects}}))
	}
}
