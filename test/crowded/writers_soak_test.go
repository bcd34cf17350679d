//go:build soak

package crowded_test

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// writer is something that edits an add-on's objects. That of a controller is also its field manager.
type writer string

const (
	// stamper is a webhook that annotates each write with the time.
	stamper writer = "stamper"
	// mirror is a webhook that changes an immutable field of a new Job or claim.
	mirror writer = "mirror"
	// injector is a webhook that adds a sidecar to a Deployment and to a new Pod.
	injector writer = "injector"
	// limitRange gives the Pod default resources, through the API server's own admission plugin.
	limitRange writer = "limitrange"
	// aks adds a term to the selector of each webhook.
	aks writer = "admissionsenforcer"
	// autoscaler scales the Deployment.
	autoscaler writer = "autoscaler"
	// editor edits a rendered field of six ConfigMaps in turn.
	editor writer = "editor"
	// sorter reorders the rules of a Role, which are an atomic list.
	sorter writer = "sorter"
)

// controllerPeriod is the time between two passes of an add-on's controllers.
const controllerPeriod = time.Second

// crowded is the label of the namespaces that the webhook serves.
var crowded = map[string]string{"crowded": "true"}

// operation is one of a JSON patch.
type operation struct {
	Op    string `json:"op"`
	Path  string `json:"path"`
	Value any    `json:"value"`
}

// admitted has the fields of any kind that the webhooks read.
type admitted struct {
	metav1.PartialObjectMetadata

	Spec struct {
		Template corev1.PodTemplateSpec `json:"template"`
	} `json:"spec"`
}

func (s *stack) serveWebhook(t *testing.T) {
	var called atomic.Bool

	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		called.Store(true)
		s.review(w, request)
	}))
	t.Cleanup(server.Close)

	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	must(t, s.kube.Create(t.Context(), &registrationv1.MutatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: "writers"},
		Webhooks: []registrationv1.MutatingWebhook{{
			Name:                    "writers.example.test",
			AdmissionReviewVersions: []string{"v1"},
			ClientConfig:            registrationv1.WebhookClientConfig{URL: &server.URL, CABundle: authority},
			SideEffects:             new(registrationv1.SideEffectClassNone),
			TimeoutSeconds:          new(int32(30)),
			NamespaceSelector:       &metav1.LabelSelector{MatchLabels: crowded},
			Rules: []registrationv1.RuleWithOperations{{
				Operations: []registrationv1.OperationType{registrationv1.Create, registrationv1.Update},
				Rule:       registrationv1.Rule{APIGroups: []string{"*"}, APIVersions: []string{"*"}, Resources: []string{"*"}, Scope: new(registrationv1.NamespacedScope)},
			}},
		}},
	}))

	must(t, s.kube.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "probe", Labels: crowded}}))
	eventually.Until(t, "the API server calls the webhook", func() bool {
		must(t, s.kube.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "probe", GenerateName: "probe-"}}))

		return called.Load()
	})
}

func (s *stack) review(w http.ResponseWriter, request *http.Request) {
	var (
		review admissionv1.AdmissionReview
		object admitted
	)

	if json.NewDecoder(request.Body).Decode(&review) != nil || json.Unmarshal(review.Request.Object.Raw, &object) != nil {
		w.WriteHeader(http.StatusBadRequest)

		return
	}

	review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true}

	if r, ok := s.runs.Load(review.Request.Namespace); ok {
		if patch := r.(*run).mutate(review.Request, &object); len(patch) > 0 {
			review.Response.PatchType = new(admissionv1.PatchTypeJSONPatch)
			review.Response.Patch, _ = json.Marshal(patch) // the values are plain data
		}
	}

	_ = json.NewEncoder(w).Encode(review) // the request may have been canceled
}

// mutate plays the run's webhooks, and counts Fairlead's writes.
func (r *run) mutate(request *admissionv1.AdmissionRequest, o *admitted) (patch []operation) {
	var options metav1.UpdateOptions

	if json.Unmarshal(request.Options.Raw, &options) == nil && options.FieldManager == addons.FieldManager && !*request.DryRun {
		r.writes.Add(1)
	}

	if r.has(stamper) {
		metav1.SetMetaDataAnnotation(&o.ObjectMeta, "example.test/modified-at", time.Now().Format(time.RFC3339Nano))
		patch = append(patch, operation{"add", "/metadata/annotations", o.Annotations})
	}

	created := request.Operation == admissionv1.Create
	sidecar := corev1.Container{Name: "sidecar", Image: "example.test/mesh:1"}
	injected := slices.ContainsFunc(o.Spec.Template.Spec.Containers, func(c corev1.Container) bool { return c.Name == sidecar.Name })

	switch {
	case r.has(mirror) && created && o.Kind == "Job":
		patch = append(patch, operation{"replace", "/spec/template/spec/containers/0/image", "mirror.test/setup:1"})
	case r.has(mirror) && created && o.Kind == "PersistentVolumeClaim":
		patch = append(patch, operation{"replace", "/spec/storageClassName", "encrypted"})
	case r.has(injector) && created && o.Kind == "Pod":
		patch = append(patch, operation{"add", "/spec/containers/-", sidecar})
	case r.has(injector) && !injected && o.Kind == "Deployment":
		patch = append(patch, operation{"add", "/spec/template/spec/containers/0", sidecar})
	}

	return patch
}

// runControllers plays the run's controllers until ctx ends.
func (r *run) runControllers(ctx context.Context) {
	ticker := time.NewTicker(controllerPeriod)
	defer ticker.Stop()

	for pass := 0; ; pass++ {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			r.reconcile(ctx, r.cached, pass)
		}
	}
}

// reconcile makes one pass of each controller.
func (r *run) reconcile(ctx context.Context, from client.Reader, pass int) {
	reads := func(w writer, name string, o client.Object) bool {
		return r.has(w) && from.Get(ctx, client.ObjectKey{Namespace: r.name, Name: name}, o) == nil
	}

	// The next pass repeats a write that was based on an outdated object.
	check := func(w writer, err error) {
		if err != nil && !apierrors.IsConflict(err) && ctx.Err() == nil {
			r.t.Errorf("%s: %v", w, err)
		}
	}

	if o := new(corev1.ConfigMap); reads(editor, fmt.Sprint("c", pass%6), o) && o.Data["owner"] != string(editor) {
		o.Data["owner"] = string(editor)
		check(editor, r.kube.Update(ctx, o, client.FieldOwner(editor)))
	}

	if o := new(rbacv1.Role); reads(sorter, "reader", o) && o.Rules[0].Resources[0] > o.Rules[1].Resources[0] {
		slices.Reverse(o.Rules)
		check(sorter, r.kube.Update(ctx, o, client.FieldOwner(sorter)))
	}

	if o := new(appsv1.Deployment); reads(autoscaler, "web", o) && *o.Spec.Replicas != 3 {
		scale := &autoscalingv1.Scale{ObjectMeta: metav1.ObjectMeta{Namespace: r.name, Name: o.Name}, Spec: autoscalingv1.ScaleSpec{Replicas: 3}}
		check(autoscaler, r.kube.SubResource("scale").Update(ctx, o, client.WithSubResourceBody(scale), client.FieldOwner(autoscaler)))
	}

	if o := new(registrationv1.ValidatingWebhookConfiguration); reads(aks, r.name, o) && len(o.Webhooks[0].NamespaceSelector.MatchExpressions) == 1 {
		selector := o.Webhooks[0].NamespaceSelector
		selector.MatchExpressions = append(selector.MatchExpressions, metav1.LabelSelectorRequirement{Key: "control-plane", Operator: metav1.LabelSelectorOpDoesNotExist})
		check(aks, r.kube.Update(ctx, o, client.FieldOwner(aks)))
	}
}
