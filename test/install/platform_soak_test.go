//go:build soak && node

package install

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/client-go/util/cert"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestSoakNodeRunsUnderOpenShiftsRanges(t *testing.T) {
	r := newRelease(t)

	// OpenShift assigns no runAsGroup, so the group is the image's, or 0. This stand-in always chooses 0.
	defer r.imitate("testdata/openshift.yaml", `[
		{"op": "add", "path": "/spec/securityContext/runAsUser", "value": 1000660000},
		{"op": "add", "path": "/spec/securityContext/runAsGroup", "value": 0},
		{"op": "add", "path": "/spec/securityContext/fsGroup", "value": 1000660000}]`)()

	eventually.Sees(t, "the policy refuses a fixed ID", timeout, func() (bool, string) {
		out, _ := exec.Command(localtest.Program(t, "kubectl"), "--kubeconfig", r.kubeconfig, "run", "fixed", "--image=none", "--dry-run=server",
			`--overrides={"spec":{"securityContext":{"runAsUser":13,"fsGroup":13}}}`).CombinedOutput()

		return strings.Contains(string(out), "security context constraint"), string(out)
	})

	r.helm("install")

	// The add-on and the GitSync write to the caches, and Squid reads the login from a Secret.
	workload := []string{"--namespace=default", "--filename", tempFile(t, guidePool(t)), "--filename", r.expand("testdata/workload.yaml"), "--filename=testdata/login.yaml"}
	r.kubectl(append([]string{"apply"}, workload...)...)
	r.kubectl("wait", "--namespace=default", "--for=condition=Ready", "--timeout=3m", "proxy/login", "proxypool/first", "radd/hello")
	r.kubectl("wait", "--for=jsonpath={.status.conditions[0].reason}=FetchFailed", "--timeout=3m", "gitsync/missing")
	r.crawlThroughPool(r.token("crawler"))

	r.helm("upgrade") // runs the Job
	r.kubectl(append([]string{"delete", "--timeout=3m"}, workload...)...)
}

func TestSoakNodeRunsOnAutopilotAndDeniesItsServices(t *testing.T) {
	r := newRelease(t)
	r.vars["GKE_SERVICE"] = "34.118.224.10"
	requireNoRoute(t, r.vars["GKE_SERVICE"])

	defer r.imitate("testdata/autopilot.yaml", `[{"op": "add", "path": "/metadata/annotations/autopilot.gke.io~1resource-adjustment", "value": "{}"}]`)()

	r.helm("install", "--set=allowDestinations={"+r.vars["NODE"]+","+r.vars["GKE_SERVICE"]+"}")
	r.kubectl("apply", "--filename", r.expand("testdata/gke-service.yaml"))
	r.kubectl("apply", "--namespace=default", "--filename", tempFile(t, guidePool(t)))
	r.kubectl("wait", "--namespace=default", "--for=condition=Ready", "--timeout=3m", "proxypool/first")
	r.crawlThroughPool(r.token("crawler"))

	const requests = "--output=jsonpath={.items[0].spec.containers[0].resources.requests}"

	got := r.kubectl("get", "pods", "--namespace=default", requests) + r.kubectl("get", "pods", "--selector=app.kubernetes.io/component=worker", requests)
	if want := `{"cpu":"50m","ephemeral-storage":"1Gi","memory":"64Mi"}{"cpu":"200m","ephemeral-storage":"4Gi","memory":"512Mi"}`; got != want {
		t.Errorf("requests of Squid and the worker = %s, want %s", got, want)
	}

	r.awaitServiceStatuses(http.StatusOK, http.StatusOK)

	// Without the exception the default applies, and the narrower list replaces both pods. A changed variable restarts
	// the worker, which would otherwise wait for the kubelet to refresh the file.
	r.helm("upgrade", "--set=worker.env[0].name=UPGRADED,worker.env[0].value=yes")
	r.awaitServiceStatuses(http.StatusForbidden, http.StatusForbidden)
	r.kubectl("delete", "--namespace=default", "--timeout=3m", "--cascade=foreground", "proxypool/first")
}

// requireNoRoute stops the test unless the node's network namespace has no route to a public address.
func requireNoRoute(t *testing.T, address string) {
	command := append(localtest.Node(t).Node.Prefix(), "ip", "route", "get", address)

	if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err == nil || !strings.Contains(string(out), "Network is unreachable") {
		t.Fatalf("the node must have no route to %s: %v: %s", address, err, out)
	}
}

// imitate applies a platform's stand-in, whose webhook answers with patch. It returns a function that removes it.
func (r *release) imitate(file, patch string) (remove func()) {
	certPEM, keyPEM, err := cert.GenerateSelfSignedCertKey(r.vars["NODE"], nil, nil)
	check(r.t, err)
	pair, err := tls.X509KeyPair(certPEM, keyPEM)
	check(r.t, err)

	listener := tls.NewListener(listenOnNode(r.t, 0), &tls.Config{Certificates: []tls.Certificate{pair}})
	serve(r.t, listener, http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		var review admissionv1.AdmissionReview

		if err := json.NewDecoder(req.Body).Decode(&review); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}

		review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true, Patch: []byte(patch), PatchType: new(admissionv1.PatchTypeJSONPatch)}
		_ = json.NewEncoder(w).Encode(review)
	}))

	r.vars["WEBHOOK"] = "https://" + listener.Addr().String()
	r.vars["WEBHOOK_CA"] = base64.StdEncoding.EncodeToString(certPEM)
	objects := []string{"--kubeconfig", r.kubeconfig, "--filename", r.expand(file)}
	run(r.t, "kubectl", append([]string{"apply"}, objects...)...)
	r.kubectl("wait", "--for=condition=Established", "crds", "--all")

	return func() { run(r.t, "kubectl", append([]string{"delete"}, objects...)...) }
}

// awaitServiceStatuses waits until the Squid pods answer a request for the stand-in Service with these sorted statuses.
func (r *release) awaitServiceStatuses(want ...int) {
	r.t.Helper()

	const addresses = `--template={{range .items}}{{if .status.podIP}}{{.status.podIP}}:{{(index (index .spec.containers 0).ports 0).containerPort}} {{end}}{{end}}`

	eventually.Sees(r.t, fmt.Sprint("the Squid pods answer ", want), timeout, func() (bool, string) {
		var got []int

		for address := range strings.FieldsSeq(r.kubectl("get", "pods", "--namespace=default", addresses)) {
			code, _ := get(through(&url.URL{Scheme: "http", Host: address}), "http://"+r.vars["GKE_SERVICE"]+"/healthz")
			got = append(got, code)
		}

		slices.Sort(got)

		return slices.Equal(got, want), fmt.Sprint(got)
	})
}
