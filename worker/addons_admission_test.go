package worker_test

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"sync"

	admissionv1 "k8s.io/api/admission/v1"
	registration "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/testutil/eventually"
)

// webhookName is the name under which the test webhook is registered.
const webhookName = "judge.admission.example.com"

// admissionResult is a webhook's response. The zero value admits the request.
type admissionResult struct {
	// denial is the reason for denying the request.
	denial string
	// patch is a JSON patch of the object.
	patch string
	// fails makes the webhook respond with 503.
	fails bool
}

type policy func(*admissionv1.AdmissionRequest) admissionResult

func admitAll(*admissionv1.AdmissionRequest) admissionResult { return admissionResult{} }

// webhook is an admission webhook for all Secrets and ConfigMaps in one namespace.
type webhook struct {
	w      *addonWorld
	mu     sync.Mutex
	policy policy
}

// newWebhook registers a webhook and waits until the API server calls it.
func (w *addonWorld) newWebhook(namespace string, decide policy) *webhook {
	w.t.Helper()
	h := &webhook{w: w, policy: func(*admissionv1.AdmissionRequest) admissionResult { return admissionResult{denial: "not yet"} }}
	server := httptest.NewTLSServer(h)
	w.t.Cleanup(server.Close)
	config := webhookConfig(namespace, server)
	w.must(w.live.Create(w.t.Context(), config))
	w.t.Cleanup(func() { w.must(w.live.Delete(context.WithoutCancel(w.t.Context()), config)) })
	eventually.Until(w.t, "the API server calls the webhook", func() bool {
		probe := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "probe", Namespace: namespace}}
		return w.live.Create(w.t.Context(), probe, client.DryRunAll) != nil
	})
	h.setPolicy(decide)
	return h
}

func webhookConfig(namespace string, server *httptest.Server) *registration.MutatingWebhookConfiguration {
	url, fail, none := server.URL, registration.Fail, registration.SideEffectClassNone
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return &registration.MutatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: namespace},
		Webhooks: []registration.MutatingWebhook{{
			Name: webhookName, FailurePolicy: &fail, SideEffects: &none, AdmissionReviewVersions: []string{"v1"},
			TimeoutSeconds:    new(int32(30)),
			ClientConfig:      registration.WebhookClientConfig{URL: &url, CABundle: ca},
			NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: namespace}},
			Rules: []registration.RuleWithOperations{{
				Operations: []registration.OperationType{registration.OperationAll},
				Rule:       registration.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"secrets", "configmaps"}},
			}},
		}},
	}
}

// setPolicy replaces the policy for later requests.
func (h *webhook) setPolicy(decide policy) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.policy = decide
}

func (h *webhook) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	var review admissionv1.AdmissionReview
	if err := json.NewDecoder(r.Body).Decode(&review); err != nil {
		h.w.t.Error(err)
		return
	}
	h.mu.Lock()
	v := h.policy(review.Request)
	h.mu.Unlock()
	if v.fails {
		http.Error(out, "out of order", http.StatusServiceUnavailable)
		return
	}
	answer := &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: v.denial == "", Result: &metav1.Status{Message: v.denial}}
	if v.patch != "" {
		kind := admissionv1.PatchTypeJSONPatch
		answer.Patch, answer.PatchType = []byte(v.patch), &kind
	}
	review.Request, review.Response = nil, answer
	if err := json.NewEncoder(out).Encode(review); err != nil {
		h.w.t.Error(err)
	}
}

// createSuspended creates a suspended add-on with pruning enabled.
func (w *addonWorld) createSuspended(text string) *addons.Addon {
	w.t.Helper()
	return w.create(text, func(o *addons.Addon) { o.Spec.Suspend, o.Spec.Prune = true, true })
}

// resume resumes a suspended add-on. It first waits for the Suspended phase, so that exactly one reconcile
// follows.
func (w *addonWorld) resume(o *addons.Addon) {
	w.t.Helper()
	w.await(o, "it is suspended", func(o *addons.Addon) bool { return o.Status.Phase == addons.PhaseSuspended })
	w.patch(o, `{"spec":{"suspend":false}}`)
}

// editAndAwait edits the spec, which retries a failed add-on immediately, and waits until the new generation
// satisfies ok.
func (w *addonWorld) editAndAwait(o *addons.Addon, what string, ok func(*addons.Addon) bool) *addons.Addon {
	w.t.Helper()
	w.patch(o, `{"spec":{"description":"edited to be `+what+`"}}`)
	return w.await(o, what, func(now *addons.Addon) bool { return now.Status.ObservedGeneration >= o.Generation && ok(now) })
}
