package worker_test

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// password is stored in the add-ons' Secret, and must not appear anywhere else.
const password = "hunter2-is-a-s3cret"

const login = "apiVersion: v1\nkind: Secret\nmetadata: {name: login, namespace: NS}\nstringData: {password: " + password + "}\n---\n"

func TestWebhookMutationIsNotDrift(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	w.run()
	o := w.createSuspended(configMapManifest("shop", "red"))
	w.newWebhook(o.Name, func(r *admissionv1.AdmissionRequest) admissionResult {
		if r.Operation == admissionv1.Delete {
			return admissionResult{}
		}
		return admissionResult{patch: `[{"op":"add","path":"/metadata/labels/injected","value":"yes"},{"op":"add","path":"/data/color","value":"blue"},{"op":"add","path":"/data/more","value":"theirs"}]`}
	})
	w.resume(o)
	w.await(o, "synced", synced)
	first := w.configMap(o, "shop")
	if diff := cmp.Diff(map[string]string{"color": "blue", "more": "theirs"}, first.Data); diff != "" || first.Labels["injected"] != "yes" {
		t.Errorf("labels %v, data (-want +got):\n%s", first.Labels, diff)
	}
	o = w.editAndAwait(o, "reconciled again", synced)
	if now := w.configMap(o, "shop"); now.ResourceVersion != first.ResourceVersion || len(o.Status.History) != 1 {
		t.Errorf("it was written again: %+v, history %+v", now, o.Status.History)
	}
}

// checkNoPassword fails the test if the add-on's status contains the password, plain or in base64.
func (w *addonWorld) checkNoPassword(o *addons.Addon) {
	w.t.Helper()
	text, err := json.Marshal(o.Status)
	w.must(err)
	for _, form := range []string{password, base64.StdEncoding.EncodeToString([]byte(password))} {
		if strings.Contains(string(text), form) {
			w.t.Errorf("the status contains the password: %s", text)
		}
	}
}

// denyAndEcho denies requests for Secrets, and quotes the password in its message.
func denyAndEcho(r *admissionv1.AdmissionRequest) admissionResult {
	var s corev1.Secret
	raw := r.Object.Raw
	if r.Operation == admissionv1.Delete {
		raw = r.OldObject.Raw
	}
	if r.Kind.Kind != "Secret" || json.Unmarshal(raw, &s) != nil {
		return admissionResult{}
	}
	return admissionResult{denial: "bad password " + string(s.Data["password"]) + " of " + base64.StdEncoding.EncodeToString(s.Data["password"])}
}

const echoed = `admission webhook "` + webhookName + `" denied the request: bad password <secret> of <secret>`

func TestAWebhookRefusesAnObject(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	w.run()
	o := w.createSuspended(configMapManifest("shop", "red") + login)
	h := w.newWebhook(o.Name, denyAndEcho)
	w.resume(o)
	now := w.await(o, "refused", failing(""))
	w.checkNoPassword(now)
	want := "1 object cannot be planned: Secret " + o.Name + "/login: dry run: " + echoed
	if diff := cmp.Diff(want, now.Status.Message); diff != "" {
		t.Errorf("message (-want +got):\n%s", diff)
	}
	if w.configMap(o, "shop").UID != "" {
		t.Error("an object was applied although planning failed")
	}
	h.setPolicy(admitAll)
	w.checkNoPassword(w.editAndAwait(o, "synced", synced))
	if w.configMap(o, "shop").Data["color"] != "red" {
		t.Error("its ConfigMap does not exist")
	}
}

// TestLiveSecretValueIsMaskedInWebhookError checks that a value found only in the live Secret is masked. The webhook
// admits dry runs, so it first quotes the value during the apply.
func TestLiveSecretValueIsMaskedInWebhookError(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	w.run()
	o := w.createSuspended(login)
	h := w.newWebhook(o.Name, admitAll)
	w.resume(o)
	w.await(o, "synced", synced)
	const theirs = "th3irs-is-another-one"
	secret := &corev1.Secret{}
	w.must(w.live.Get(t.Context(), client.ObjectKey{Namespace: o.Name, Name: "login"}, secret))
	w.must(w.live.Patch(t.Context(), secret, merge(`{"stringData":{"password":"`+theirs+`"}}`), client.FieldOwner("somebody")))
	h.setPolicy(func(r *admissionv1.AdmissionRequest) admissionResult {
		if *r.DryRun {
			return admissionResult{}
		}
		var s corev1.Secret
		if err := json.Unmarshal(r.OldObject.Raw, &s); err != nil {
			t.Error(err)
		}
		return admissionResult{denial: "it must stay " + string(s.Data["password"])}
	})
	w.wake(o)
	now := w.await(o, "refused", failing(""))
	want := "Secret " + o.Name + `/login: apply the object: admission webhook "` + webhookName + `" denied the request: it must stay <secret>`
	if diff := cmp.Diff(want, now.Status.Message); diff != "" {
		t.Errorf("message (-want +got):\n%s", diff)
	}
	h.setPolicy(admitAll)
	w.editAndAwait(o, "synced", synced)
}

func TestBriefWebhookOutageIsRetried(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	w.run()
	o := w.createSuspended(configMapManifest("shop", "red") + configMapManifest("other", "red"))
	failures := 3 // one dry run and two write attempts
	w.newWebhook(o.Name, func(r *admissionv1.AdmissionRequest) admissionResult {
		if r.Name == "shop" && failures > 0 {
			failures--
			return admissionResult{fails: true}
		}
		return admissionResult{}
	})
	w.resume(o)
	now := w.await(o, "synced", synced)
	if h := now.Status.History; len(h) != 1 || h[0].Outcome != addons.OutcomeSucceeded {
		t.Errorf("history %+v", h)
	}
	for _, name := range []string{"shop", "other"} {
		if got := w.configMap(o, name).Data["color"]; got != "red" {
			t.Errorf("%s is %q", name, got)
		}
	}
}
