//go:build verify

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/fakes/gce"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/render/rendertest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const (
	restoreTimeout = 3 * time.Minute
	bannedRequest  = `{"selector":{"kind":"gcp"},"target":"shop.test"}`
	sessionRequest = `{"selector":{"pool":"demo"},"session":"cart"}`
)

// site holds everything that survives the loss of a cluster: the instances, the repositories and the backups.
type site struct {
	t *testing.T
	// dir is the operator's working directory, and holds the process instances.
	dir       string
	cloud     *gce.Emulator
	providers string
	// clusterID, state and sessionProxy are those of the original installation.
	clusterID    string
	state        installation
	sessionProxy string
}

// installation is the state that a restore must not change.
type installation struct {
	// Proxies maps each Proxy's name to its address and status.instances.
	Proxies map[string]string
	// Workflows has the IDs of the workflows that created the instances.
	Workflows      string
	Processes, VMs []string
	Password       string
	Revisions      int
}

// newSite returns a site and its running stack. The stack has a managed pool, a list pool, a VM that a target
// has banned, and an add-on from git whose chart has a random password and an install hook.
func newSite(t *testing.T) (*site, *stack) {
	w := &site{t: t, dir: t.TempDir()}
	var err error
	if w.cloud, err = gce.Start(w.dir); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.cloud.Close)
	t.Cleanup((&stack{t: t, dir: w.dir}).cleanup)
	w.providers = w.write("providers.yaml", fmt.Appendf(nil, "providers:\n- {name: process, type: process, process: {stateDir: %q}}\n- {name: gcp, type: gcp, gcp: %s}\n",
		proxiesDir(w.dir), w.cloud.Settings()))
	s := w.newCluster(t)
	s.start()
	s.kubectl("apply", "-f", "deploy/examples/pool.yaml", "-f", "deploy/examples/proxy-gcp.yaml")
	s.createObject(`{apiVersion: v1, kind: Secret, metadata: {namespace: default, name: list, labels: {crawl.example.com/cloud-init: "true"}}, stringData: {list: "http://user:secret@%s"}}`, startProxy(t).Host)
	s.createObject(`{apiVersion: crawl.example.com/v1alpha1, kind: ProxyPool, metadata: {namespace: default, name: vendor}, spec: {list: {secretRef: {name: list, key: list}}}}`)
	s.createObject(`{apiVersion: v1, kind: ConfigMap, metadata: {namespace: fairlead-system, name: db-values}, data: {values.yaml: "size: 3"}}`)
	s.createObject(`{apiVersion: rendimiento.ai/v1alpha1, kind: GitSync, metadata: {name: apps}, spec: {repo: %q}}`, databaseRepository(t))
	w.state, w.clusterID = w.settled(s), s.kubectl("get", "namespace", "kube-system", "-o", "jsonpath={.metadata.uid}")
	banned, _ := s.acquire(bannedRequest)
	if code, body := s.request(http.MethodPost, "/v1/leases/"+banned+"/report", `{"result":"banned"}`); code >= http.StatusBadRequest {
		t.Fatalf("report a ban: %d %s", code, body)
	}
	_, proxy := s.acquire(sessionRequest)
	w.sessionProxy = proxy.Host
	w.export(s, "app", "-n", "db", "namespace/db", "secret/password", "configmap/settings")
	s.kubectl("get", "-n", "db", "configmap/initialize") // the hook has run
	return w, s
}

func databaseRepository(t *testing.T) string {
	archive := rendertest.Pack(t, "db", map[string]string{
		"Chart.yaml":              "{apiVersion: v2, name: db, version: 1.0.0}",
		"templates/settings.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata:\n  size: '{{ .Values.size }}'\n",
		"templates/secret.yaml":   "apiVersion: v1\nkind: Secret\nmetadata: {name: password}\ndata:\n  password: {{ randAlphaNum 20 | b64enc }}\n",
		"templates/hook.yaml":     "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: initialize, annotations: {helm.sh/hook: pre-install}}\n",
	})
	charts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/index.yaml" {
			_, _ = fmt.Fprint(w, "apiVersion: v1\nentries:\n  db:\n  - {name: db, version: 1.0.0, urls: [db.tgz]}\n")
			return
		}
		_, _ = w.Write(archive)
	}))
	t.Cleanup(charts.Close)

	return testutil.NewGitRepo(t, map[string]string{"addons/db.yaml": fmt.Sprintf(`name: db
namespace: db
createNamespace: true
helm: {repo: %q, chart: db, version: 1.0.0}
valuesFrom: [{configMapRef: {name: db-values}}]
`, charts.URL)}).Remote
}

// newCluster returns a stack that has not started, with an empty cluster and an empty Temporal namespace. Its
// sweeps delete orphaned instances within seconds, which exposes a restore that loses track of one.
func (w *site) newCluster(t *testing.T) *stack {
	s := newStackOnSharedTemporal(t)
	s.flags = append(s.flags, "--providers", w.providers,
		"--cooldown=5h", "--session-idle=5h", "--sweep-interval=3s", "--orphan-min-age=0s")
	return s
}

func (w *site) write(name string, data []byte) string {
	path := filepath.Join(w.dir, name)
	if err := os.WriteFile(path, data, 0o600); err != nil {
		w.t.Fatal(err)
	}
	return path
}

// export saves objects as NAME.json. It removes only the resourceVersion, which any backup tool has to remove.
func (w *site) export(s *stack, name string, args ...string) {
	lines := strings.Split(s.kubectl(append([]string{"get", "-o", "json"}, args...)...), "\n")
	lines = slices.DeleteFunc(lines, func(line string) bool {
		return strings.HasPrefix(strings.TrimSpace(line), `"resourceVersion":`) && strings.HasSuffix(line, ",")
	})
	w.write(name+".json", []byte(strings.Join(lines, "\n")))
}

// settled waits until every object is Ready and reconciled, and returns the state.
func (w *site) settled(s *stack) installation {
	s.t.Helper()
	ctx, state := s.t.Context(), installation{}
	eventually.Sees(s.t, "everything is Ready", restoreTimeout, func() (bool, string) {
		var proxies crawl.ProxyList
		var pools crawl.ProxyPoolList
		var db addons.Addon
		_, _, _ = s.client().List(ctx, &proxies), s.client().List(ctx, &pools), s.client().Get(ctx, client.ObjectKey{Name: "db"}, &db)
		done := len(proxies.Items) == 5 && len(pools.Items) == 2 && db.Status.Phase == addons.PhaseSynced && db.Status.ObservedInputs == db.Inputs(nil)
		seen := fmt.Sprintln("\ndb", db.Status.Phase, db.Status.Message)
		state.Proxies, state.Revisions = map[string]string{}, len(db.Status.Releases)
		state.Workflows = ""

		for _, p := range proxies.Items {
			owner := metav1.GetControllerOf(&p)
			adopted := slices.ContainsFunc(pools.Items, func(pool crawl.ProxyPool) bool { return owner != nil && owner.UID == pool.UID })
			done = done && p.Status.IsTrue(crawl.ConditionReady) && p.DeletionTimestamp == nil && adopted == (p.Name != "gcp-demo") &&
				(p.Spec.Mode == crawl.ModeExternal || p.InstanceUID() != string(p.UID) || w.clusterID == "")

			for i, instance := range p.Status.Instances {
				state.Workflows += instance.Workflow
				p.Status.Instances[i].Workflow = ""

				// A Secret has another resourceVersion in each cluster, which the fingerprint must follow.
				p.Status.Instances[i].Fingerprint = secretVersion.ReplaceAllString(instance.Fingerprint, "$1")
			}

			state.Proxies[p.Name] = fmt.Sprint(p.Status.IP, p.Status.Port, p.Status.Instances)
			seen += fmt.Sprintln(p.Name, p.Status.Phase, adopted, p.Status.Condition(crawl.ConditionReady))
		}
		for _, p := range pools.Items {
			done = done && p.Status.ObservedGeneration == p.Generation && meta.IsStatusConditionTrue(p.Status.Conditions, crawl.ConditionReady)
			seen += fmt.Sprintln(p.Name, p.Status.Conditions)
		}
		return done, seen
	})
	state.Password = s.kubectl("get", "-n", "db", "secret/password", "-o", "jsonpath={.data.password}")
	state.Processes, state.VMs = w.instances()
	return state
}

// instances lists the proxy processes and the cloud resources. The result includes process IDs and the number
// of VM inserts, so it changes if an instance is replaced.
func (w *site) instances() (processes, vms []string) {
	return (&stack{t: w.t, dir: w.dir}).processes(), append(w.cloud.Resources(), fmt.Sprint("inserts: ", w.cloud.Calls()["instances.insert"]))
}

func (w *site) checkInstances(t *testing.T) {
	t.Helper()
	processes, vms := w.instances()
	if diff := cmp.Diff(slices.Concat(w.state.Processes, w.state.VMs), slices.Concat(processes, vms)); diff != "" {
		t.Fatalf("instances (-original +now):\n%s", diff)
	}
}

// checkRestored verifies that no instance or password has changed, no hook has run, and the ban holds.
func (w *site) checkRestored(s *stack, want installation) {
	s.t.Helper()

	if diff := cmp.Diff(want, w.settled(s)); diff != "" {
		s.t.Errorf("state (-original +restored):\n%s", diff)
	}
	if err := s.client().Get(s.t.Context(), client.ObjectKey{Namespace: "db", Name: "initialize"}, &corev1.ConfigMap{}); !apierrors.IsNotFound(err) {
		s.t.Errorf("the install hook has run: %v", err)
	}
	s.wantNoMatch(bannedRequest, noMatch{InCooldown: 1})
	var vm apiclient.ProxyDetails
	if _, body := s.request(http.MethodGet, "/v1/proxies/default/gcp-demo", ""); json.Unmarshal(body, &vm) != nil || len(vm.Cooldowns) != 1 || vm.Cooldowns[0].Strikes != 1 {
		s.t.Errorf("the VM is %s, want one ban", body)
	}
	if _, proxy := s.acquire(`{"selector":{"kind":"gcp"}}`); getThrough(s.t, proxy, s.echo) != proxy.Hostname() {
		s.t.Error("the VM does not serve with its leased login")
	}
}

// shell returns a command that runs in the operator's environment.
func (w *site) shell(s *stack, script string) *exec.Cmd {
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = w.dir
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(program)+":"+localtest.Dir(s.t)+":"+os.Getenv("PATH"), "ID="+w.clusterID,
		"KUBECONFIG="+s.kubeconfig, "FAIRLEAD_API_URL="+s.http, "FAIRLEAD_TOKEN_FILE="+filepath.Join(s.dir, "operator.token"))
	return cmd
}

// runDocumented runs the first code block of docs/operations/backup.md that contains text, and answers its prompt with
// "y".
func (w *site) runDocumented(s *stack, text string) string {
	s.t.Helper()
	page, _ := os.ReadFile("docs/operations/backup.md")
	blocks := codeBlock.FindAllStringSubmatch(string(page), -1)
	i := slices.IndexFunc(blocks, func(block []string) bool { return strings.Contains(block[1], text) })
	if i < 0 {
		s.t.Fatalf("docs/operations/backup.md has no code block with %q", text)
	}
	cmd := w.shell(s, blocks[i][1])
	cmd.Stdin = terminalWith(s.t, "y\n")
	out, err := cmd.CombinedOutput()
	if s.t.Logf("$ %s%s", blocks[i][1], out); err != nil {
		s.t.Fatal(err)
	}
	return string(out)
}

// terminalWith returns a pseudoterminal from which input can be read, as if a user had typed it.
func terminalWith(t *testing.T, input string) *os.File {
	t.Helper()

	keyboard, terminal := testutil.OpenPTY(t)
	if _, err := keyboard.WriteString(input); err != nil {
		t.Fatal(err)
	}
	return terminal
}

// wantFailure runs a command that must fail with text.
func (w *site) wantFailure(s *stack, script, text string) {
	s.t.Helper()
	if out, err := w.shell(s, script).CombinedOutput(); err == nil || !strings.Contains(string(out), text) {
		s.t.Errorf("%s: %v\n%s\nwant a failure with %q", script, err, out, text)
	}
}

var secretVersion = regexp.MustCompile(`(Secret/\S+=)\d+`)
