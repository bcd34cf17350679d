//go:build verify

package addons_test

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"sync/atomic"

	admissionv1 "k8s.io/api/admission/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// repairsOwnWebhook upgrades a chart whose Deployment serves a webhook for its ConfigMaps, with Fairlead and with Helm.
func repairsOwnWebhook(e env) {
	helm := e.subtest(e.T, e.name+"-helm")
	var stalled atomic.Bool
	hook := e.serveWebhook(&stalled)
	spec := e.caseChart()
	spec.Values = fmt.Sprintf("{hook: %s, tag: v1, v: a}", hook)
	upgradeWithHelm := func(values string) error {
		args := []string{"upgrade", "--install", helm.name, e.input("chart"), noOpenAPI, "--set", values, "--set-json", "hook=" + hook}
		return helm.command(localtest.Program(e, "helm"), args...).Run()
	}
	state := func(side env) snapshot {
		all := side.snapshot(nil)
		return snapshot{"image": all["Deployment web .spec.template.spec.containers.0.image"], "conf": all["ConfigMap conf .data.v"], "old": all["Service old .kind"]}
	}
	e.install(spec)
	e.must(upgradeWithHelm("tag=v1,v=a"))
	e.setValues(fmt.Sprintf("{hook: %s, tag: bad, v: b}", hook))
	e.must(upgradeWithHelm("tag=bad,v=b"))

	// The repaired webhook takes a while to start, so the first attempt of both tools fails.
	stalled.Store(true)
	for _, side := range []env{e, helm} {
		eventually.Within(e, "the API server calls the webhook", timeout, func() bool {
			return e.client.Create(e.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: side.name, Name: "probe"}}, client.DryRunAll) != nil
		})
	}
	if upgradeWithHelm("tag=v3,v=c,old=false") == nil {
		e.Fatal("Helm's first attempt succeeded, want a failure")
	}
	e.must(e.client.Patch(e.Context(), e.addon(), mergePatch(`{"spec":{"values":%q}}`, fmt.Sprintf("{hook: %s, tag: v3, v: c, old: false}", hook))))
	e.awaitField("Deployment web .spec.template.spec.containers.0.image", "shop:v3")
	e.equal("after the first attempt", snapshot{"image": "shop:v3", "conf": "b", "old": "Service"}, state(helm))
	e.equal("after the first attempt", state(helm), state(e))

	stalled.Store(false)
	e.must(upgradeWithHelm("tag=v3,v=c,old=false"))
	e.await("the retry succeeds", func(s addons.AddonStatus) bool { return s.Phase == addons.PhaseSynced && s.ReleaseRevision > 2 })
	e.equal("after the second attempt", state(helm), state(e))

	// Helm would stop at the new ConfigMap for ever.
	e.setValues(fmt.Sprintf("{hook: %s, tag: bad, v: c, old: false}", hook))
	e.setValues(fmt.Sprintf("{hook: %s, tag: v4, v: c, old: false, added: true}", hook))
	e.wantFields(snapshot{"ConfigMap added .data.v": "c"})
}

// serveWebhook admits the ConfigMaps of a namespace unless its Deployment has the tag "bad". It returns the chart's
// value "hook".
func (e env) serveWebhook(stalled *atomic.Bool) string {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		var web appsv1.Deployment
		err := e.client.Get(r.Context(), client.ObjectKey{Namespace: path.Base(r.URL.Path), Name: "web"}, &web)
		if err != nil || json.NewDecoder(r.Body).Decode(&review) != nil || web.Spec.Template.Spec.Containers[0].Image == "shop:bad" || stalled.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true}
		_ = json.NewEncoder(w).Encode(review) // the API server reports a broken reply
	}))
	e.Cleanup(server.Close)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return fmt.Sprintf(`{"url": %q, "ca": %q}`, server.URL, base64.StdEncoding.EncodeToString(ca))
}
