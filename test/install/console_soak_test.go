//go:build soak && node

package install

import (
	"strings"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// forwardDuringOutages starts `fairlead console` while the API or Temporal has no pod.
func (r *release) forwardDuringOutages() {
	w := r.newWorkstation("fairlead-operator")

	expect := func(script, want string) {
		r.t.Helper()
		eventually.Sees(r.t, script+" prints "+want, promptly, func() (bool, string) {
			out, _ := w.shell(script)

			return strings.Contains(out, want), out
		})
	}

	works := map[string]func(){
		"api": func() { expect("curl -sS "+consoleURL+"/login", "API token") },
		"temporal": func() {
			expect("temporal operator cluster health", "SERVING")
			expect("curl -sS http://127.0.0.1:8233/api/v1/namespaces", "default")
		},
	}

	for _, outage := range []struct{ down, url, up string }{
		{down: "api", url: consoleURL, up: "temporal"},
		{down: "temporal", url: "http://127.0.0.1:8233", up: "api"},
	} {
		r.kubectl("scale", "deployment/fairlead-"+outage.down, "--replicas=0")
		r.kubectl("wait", "--for=delete", "--timeout=1m", "pods", "--selector=app.kubernetes.io/component="+outage.down)

		w.startConsole()
		works[outage.up]()
		expect("curl -sS "+outage.url, "no "+outage.down+" pod is ready")

		r.kubectl("scale", "deployment/fairlead-"+outage.down, "--replicas=1")
		works[outage.down]()

		// Now the forward has open connections to the pod.
		r.kubectl("delete", "pods", "--selector=app.kubernetes.io/component="+outage.down)
		works[outage.down]()
		w.console.stop()
	}
}
