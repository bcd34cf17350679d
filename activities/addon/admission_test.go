package addon_test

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

	"example.com/fairlead/internal/pkg/testutil/eventually"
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

// webhook is an admission webhook for all Secrets and ConfigMaps in the test's namespace, except the stored sets.
type webhook struct {
	w      *world
	mu     sync.Mutex
	policy policy
}

// newWebhook registers a webhook and waits until the API server calls it.
func (w *world) newWebhook(decide policy) *webhook {
	w.t.Helper()
	h := &webhook{w: w, policy: func(*admissionv1.AdmissionRequest) admissionResult { return admissionResult{denial: "not yet"} }}
	server := httptest.NewTLSServer(h)
	w.t.Cleanup(server.Close)
	config := webhookConfig(w.ns, server)
	w.must(w.admin.Create(w.t.Context(), config))
	w.t.Cleanup(func() { w.must(w.admin.Delete(context.WithoutCancel(w.t.Context()), config)) })
	eventually.Until(w.t, "the API server calls the webhook", func() bool {
		probe := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "probe", Namespace: w.ns}}

		return w.admin.Create(w.t.Context(), probe, client.DryRunAll) != nil
	})
	h.setPolicy(decide)

	return h
}

func webhookConfig(namespace string, server *httptest.Server) *registration.MutatingWebhookConfiguration {
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})

	return &registration.MutatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: namespace},
		Webhooks: []registration.MutatingWebhook{{
			Name: webhookName, FailurePolicy: new(registration.Fail), SideEffects: new(registration.SideEffectClassNone), AdmissionReviewVersions: []string{"v1"},
			TimeoutSeconds:    new(int32(30)),
			ClientConfig:      registration.WebhookClientConfig{URL: &server.URL, CABundle: ca},
			NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: namespace}},
			ObjectSelector: &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
				{Key: "sets.rendimiento.ai/addon", Operator: metav1.LabelSelectorOpDoesNotExist},
			}},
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
		answer.Patch = []byte(v.patch)
		answer.PatchType = new(admissionv1.PatchTypeJSONPatch)
	}

	review.Request = nil
	review.Response = answer

	if err := json.NewEncoder(out).Encode(review); err != nil {
		h.w.t.Error(err)
	}
}
