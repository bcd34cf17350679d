package addon_test

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

const (
	denied = `admission webhook "` + webhookName + `" denied the request: `
	echoed = denied + "bad password <secret> of <secret>"
)

// echoPassword denies a request if object is a Secret, and quotes the password in its message.
func echoPassword(object runtime.RawExtension) admissionResult {
	var s corev1.Secret
	if json.Unmarshal(object.Raw, &s) != nil || s.Kind != "Secret" {
		return admissionResult{}
	}

	password := s.Data["password"]

	return admissionResult{denial: "bad password " + string(password) + " of " + base64.StdEncoding.EncodeToString(password)}
}

// echoLivePassword admits dry runs, so the first denial comes during the apply.
func echoLivePassword(r *admissionv1.AdmissionRequest) admissionResult {
	if *r.DryRun {
		return admissionResult{}
	}

	return echoPassword(r.OldObject)
}

func TestWebhookMutationIsNotDrift(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "red"))
	w.newWebhook(func(*admissionv1.AdmissionRequest) admissionResult {
		return admissionResult{patch: `[{"op":"add","path":"/metadata/labels/injected","value":"yes"},
			{"op":"add","path":"/data/color","value":"blue"},{"op":"add","path":"/data/more","value":"theirs"}]`}
	})
	w.syncOnce()

	if live := w.live(configMap("a", "")); w.color("a") != "blue" || live.GetLabels()["injected"] != "yes" {
		t.Errorf("ConfigMap = %v, want the webhook's changes", live)
	}

	if p := w.preview(); p.Writes != 0 || p.Plan != "" {
		t.Errorf("preview = %+v, want no plan", p)
	}
}

func TestWebhookDenialsAreMasked(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, configMap("a", "red"), secret)
	h := w.newWebhook(func(r *admissionv1.AdmissionRequest) admissionResult { return echoPassword(r.Object) })
	name := "Secret " + w.ns + "/s: "

	if got, want := w.failedSync(), "1 object cannot be planned: "+name+"dry run: "+echoed; got != want {
		t.Errorf("denied dry run = %q, want %q", got, want)
	}

	h.setPolicy(admitAll)
	w.syncOnce()

	// This password is only in the live Secret.
	w.patch(secret, `{"stringData":{"password":"th3irs-is-another-one"}}`)
	h.setPolicy(echoLivePassword)

	if got, want := w.failedSync(), name+"apply the object: "+echoed; got != want {
		t.Errorf("denied update = %q, want %q", got, want)
	}

	h.setPolicy(admitAll)
	w.syncOnce()
	h.setPolicy(echoLivePassword)
	w.source.manifests = []string{configMap("a", "green")}

	want := name + "delete the object: " + echoed
	if got := w.failedSync(); got != want || w.color("a") != "green" {
		t.Errorf("denied prune = %q with color %s, want %q with green", got, w.color("a"), want)
	}

	w.uninstall()

	if got := w.remove().Failed; got != want || w.live(secret) == nil {
		t.Errorf("denied uninstall = %q, want %q and the Secret retained", got, want)
	}

	h.setPolicy(admitAll)

	if got := w.remove(); got.Failed != "" || w.live(secret) != nil {
		t.Errorf("admitted uninstall = %+v, want the Secret deleted", got)
	}
}

func TestWebhookOutageIsRetryable(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "red"), configMap("b", "red"))
	h := w.newWebhook(func(r *admissionv1.AdmissionRequest) admissionResult { return admissionResult{fails: r.Name == "a"} })
	p := w.preview()
	w.beginSync(p)

	_, err := w.Apply(t.Context(), wire.AddonApplyInput{Addon: w.ref, Plan: p.Plan, Part: wire.PartAll})
	if err == nil || errors.Is(err, outcome.ErrPermanent) {
		t.Errorf("error = %v, want a retryable one", err)
	}

	h.setPolicy(admitAll)
	w.endSync(p, w.apply(p, wire.PartAll))

	if w.color("a") != "red" || w.color("b") != "red" {
		t.Errorf("colors = %q and %q, want red", w.color("a"), w.color("b"))
	}
}
