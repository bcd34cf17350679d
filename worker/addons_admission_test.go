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
	"example.com/fairlead/internal/pkg/eventually"
)

// webhookName is what the API server calls the webhook of a test.
const webhookName = "judge.admission.example.com"

// verdict is what a webhook says of a request. Its zero value admits.
type verdict struct {
	// refuses says why the request is refused.
	refuses string
	// patch is a JSON patch of the object.
	patch string
	// fails: it has no answer.
	fails bool
}

type judge func(*admissionv1.AdmissionRequest) verdict

func admits(*admissionv1.AdmissionRequest) verdict { return verdict{} }

// webhook is an admission webhook that the API server asks about all Secrets and ConfigMaps
// of one namespace.
type webhook struct {
	w  *addonWorld
	mu sync.Mutex
	// judge decides.
	judge judge
}

// newWebhook returns when the API server asks it.
func (w *addonWorld) newWebhook(namespace string, decides judge) *webhook {
	w.t.Helper()
	h := &webhook{w: w, judge: func(*admissionv1.AdmissionRequest) verdict { return verdict{refuses: "not yet"} }}
	server := httptest.NewTLSServer(h)
	w.t.Cleanup(server.Close)
	config := registered(namespace, server)
	w.must(w.live.Create(w.t.Context(), config))
	w.t.Cleanup(func() { w.must(w.live.Delete(context.WithoutCancel(w.t.Context()), config)) })
	eventually.Until(w.t, "the API server asks the webhook", func() bool {
		probe := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "probe", Namespace: namespace}}
		return w.live.Create(w.t.Context(), probe, client.DryRunAll) != nil
	})
	h.says(decides)
	return h
}

func registered(namespace string, server *httptest.Server) *registration.MutatingWebhookConfiguration {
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

// says has it decide otherwise from now on.
func (h *webhook) says(decides judge) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.judge = decides
}

func (h *webhook) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	var review admissionv1.AdmissionReview
	if err := json.NewDecoder(r.Body).Decode(&review); err != nil {
		h.w.t.Error(err)
		return
	}
	h.mu.Lock()
	v := h.judge(review.Request)
	h.mu.Unlock()
	if v.fails {
		http.Error(out, "out of order", http.StatusServiceUnavailable)
		return
	}
	answer := &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: v.refuses == "", Result: &metav1.Status{Message: v.refuses}}
	if v.patch != "" {
		kind := admissionv1.PatchTypeJSONPatch
		answer.Patch, answer.PatchType = []byte(v.patch), &kind
	}
	review.Request, review.Response = nil, answer
	if err := json.NewEncoder(out).Encode(review); err != nil {
		h.w.t.Error(err)
	}
}

// waits is an add-on that does nothing yet.
func (w *addonWorld) waits(text string) *addons.Addon {
	w.t.Helper()
	return w.create(text, func(o *addons.Addon) { o.Spec.Suspend, o.Spec.Prune = true, true })
}

// begins resumes an add-on. It lets the first reconcile finish, so that exactly one follows.
func (w *addonWorld) begins(o *addons.Addon) {
	w.t.Helper()
	w.sees(o, "it is suspended", func(o *addons.Addon) bool { return o.Status.Phase == addons.PhaseSuspended })
	w.patch(o, `{"spec":{"suspend":false}}`)
}

// edited waits for what follows an edit of the add-on, which has a failed one tried at once.
func (w *addonWorld) edited(o *addons.Addon, what string, so func(*addons.Addon) bool) *addons.Addon {
	w.t.Helper()
	w.patch(o, `{"spec":{"description":"edited to be `+what+`"}}`)
	return w.sees(o, what, func(now *addons.Addon) bool { return now.Status.ObservedGeneration >= o.Generation && so(now) })
}
