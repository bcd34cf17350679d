//go:build soak

package addons_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// databaseObjects are the objects of the app that is handed over. Argo CD overwrites the Secret's sync options.
const databaseObjects = `
{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {a: b}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: login, annotations: {argocd.argoproj.io/sync-options: ServerSideApply=true}}, data: {a: Yg==}}
`

// TestSoakArgoCDHandOver hands one of two apps over from a running Argo CD, with the commands that the import prints.
func TestSoakArgoCDHandOver(t *testing.T) {
	if !isolated(t) {
		return
	}
	cluster := newArgoCluster(t)
	run := func(name string, scenario func(*migration)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scenario(newMigration(operator{env: cluster.subtest(t, name)}))
		})
	}
	for round := range testutil.PickSize(1, 3) {
		run(fmt.Sprint("after-push-", round), resumesAfterThePush)
		run(fmt.Sprint("before-push-", round), resumesBeforeThePush)
		run(fmt.Sprint("revert-", round), revertsAndRemovesAgain)
	}
	run("chart", resumesParentOnChartRepository)
	run("nested", resumesParentWithValuesInGit)
	run("set", resumesApplicationSet)
	run("unprotected", reportsTheLossOfUnprotectedObjects)
}

func resumesAfterThePush(m *migration) {
	m.handOverFromFolder()
	m.repo.Push("Remove the app", map[string]string{"apps/db.yaml": ""})
	m.resumeWithoutRecreating("root")
}

func resumesBeforeThePush(m *migration) {
	m.handOverFromFolder()
	m.shell(uncomment(m.steps["Resume"]))
	m.cascade()
	m.wantUnharmed()
}

func revertsAndRemovesAgain(m *migration) {
	resumesAfterThePush(m)
	m.repo.Git("revert", "--no-edit", "HEAD")
	m.repo.Git("push")
	m.refreshApp("root")
	m.cascade()
	m.wantUnharmed()
}

// reportsTheLossOfUnprotectedObjects uses a definition as 0.4.0 wrote it. It also shows that the cascade is real.
func reportsTheLossOfUnprotectedObjects(m *migration) {
	m.unprotected = true
	m.handOverFromFolder()
	m.shell(uncomment(m.steps["Resume"]))
	m.cascade()
	m.db().awaitEvent("ObjectRecreated", "PersistentVolumeClaim "+m.name+"/data")
	eventually.Sees(m, "--verify names the objects", timeout, func() (bool, string) {
		out, err := m.tryShell(m.steps["Verify"])
		return err != nil && strings.Count(out, "has a new UID") == 3, out
	})
}

// resumesParentOnChartRepository publishes a new version of the parent's chart, whose index Argo CD has cached.
func resumesParentOnChartRepository(m *migration) {
	dir := m.TempDir()
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	m.Cleanup(server.Close)
	publish := func(version, apps string) {
		m.write("chart/Chart.yaml", "{apiVersion: v2, name: apps, version: "+version+"}")
		m.write("chart/templates/apps.yaml", apps)
		m.run("helm", "package", filepath.Join(m.home, "chart"), "--destination", dir)
		m.run("helm", "repo", "index", dir)
	}
	publish("1.0.0", m.leaf("db")+m.leaf("web"))
	m.handOver(m.app("root", "argocd", "repoURL: '"+server.URL+"', chart: apps, targetRevision: 1.x"))
	publish("1.0.1", m.leaf("web"))
	m.resumeWithoutRecreating("root")
}

// resumesParentWithValuesInGit makes the edit in the manifest of a parent, which only the root's sync delivers.
func resumesParentWithValuesInGit(m *migration) {
	team := func(apps string) map[string]string {
		return map[string]string{"apps/team.yaml": m.app("team", "argocd", m.folder("chart")+", helm: {valuesObject: {apps: ["+apps+"]}}")}
	}
	m.repo.Push("Add a chart", map[string]string{
		"chart/Chart.yaml":          "{apiVersion: v2, name: apps, version: 1.0.0}",
		"chart/templates/apps.yaml": "{{ range .Values.apps }}\n" + m.leaf("{{ . }}") + "{{ end }}",
	})
	m.repo.Push("Add the apps", team("db, web"))
	m.handOver(m.app("root", "argocd", m.folder("apps")))
	m.repo.Push("Remove the app", team("web"))
	m.resumeWithoutRecreating("team")
}

// resumesApplicationSet removes a file of a git generator, whose listing Argo CD has cached for 3 minutes.
func resumesApplicationSet(m *migration) {
	m.repo.Push("Add the apps", map[string]string{"list/db.yaml": "app: db", "list/web.yaml": "app: web"})
	m.handOver(m.set("root"))
	m.repo.Push("Remove the app", map[string]string{"list/db.yaml": ""})
	started := time.Now()
	m.shell(uncomment(m.steps["Resume"]))
	if took := time.Since(started); took > time.Minute {
		m.Errorf("the Resume step took %s, so it waited for the cache to expire", took)
	}
	m.wantUnharmed()
}

// migration is a git repository with the apps db and web, of which db moves to Fairlead.
type migration struct {
	operator
	repo        *testutil.GitRepo
	url         string
	steps       map[string]string
	before      string
	unprotected bool
}

func newMigration(o operator) *migration {
	repo := testutil.NewGitRepo(o, map[string]string{"db/all.yaml": databaseObjects, "web/all.yaml": configMapWith("web", "")})
	return &migration{operator: o, repo: repo, url: repo.Serve().URL}
}

// app returns an Application that prunes, heals itself, and deletes its objects when it is deleted.
func (m *migration) app(name, namespace, source string) string {
	return fmt.Sprintf(`---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: "%s-%s", namespace: argocd, finalizers: [resources-finalizer.argocd.argoproj.io]}
spec:
  project: default
  destination: {server: "https://kubernetes.default.svc", namespace: %s}
  source: {%s}
  syncPolicy: {automated: {prune: true, selfHeal: true}}
`, m.name, name, namespace, source)
}

// set returns an ApplicationSet that generates an app for each file in the folder list.
func (m *migration) set(name string) string {
	_, template, _ := strings.Cut(m.leaf("{{ app }}"), "kind: Application\n")
	return fmt.Sprintf("apiVersion: argoproj.io/v1alpha1\nkind: ApplicationSet\nmetadata: {name: %s-%s, namespace: argocd}\n"+
		"spec:\n  generators: [{git: {repoURL: '%s', revision: main, files: [{path: list/*.yaml}]}}]\n  template:\n    %s",
		m.name, name, m.url, strings.ReplaceAll(template, "\n", "\n    "))
}

func (m *migration) leaf(name string) string { return m.app(name, m.name, m.folder(name)) }

func (m *migration) folder(path string) string {
	return fmt.Sprintf("repoURL: %q, targetRevision: main, path: %q", m.url, path)
}

func (m *migration) write(name, text string) string {
	name = filepath.Join(m.home, name)
	m.must(os.MkdirAll(filepath.Dir(name), 0o700))
	m.must(os.WriteFile(name, []byte(text), 0o600))
	return name
}

// db returns the env of the add-on.
func (m *migration) db() env {
	e := m.env
	e.name += "-db"
	return e
}

func (m *migration) appField(name string, path ...string) string {
	argo := m.operator
	argo.name = "argocd"
	return argo.field(application, m.name+"-"+name, path...)
}

func (m *migration) awaitApp(name, want string, path ...string) {
	m.Helper()
	eventually.Sees(m, fmt.Sprintf("%v of %s is %s", path, name, want), timeout, func() (bool, string) {
		return m.appField(name, path...) == want, m.appField(name, "status")
	})
}

func (m *migration) refreshApp(name string) {
	m.run("kubectl", "-n", "argocd", "annotate", "--overwrite", "application/"+m.name+"-"+name, "argocd.argoproj.io/refresh=hard")
}

func (m *migration) uids() string {
	return m.shell("kubectl -n " + m.name + " get configmap/settings pvc/data secret/login -o jsonpath='{..metadata.uid} {..metadata.deletionTimestamp}'")
}

func (m *migration) handOverFromFolder() {
	m.repo.Push("Add the apps", map[string]string{"apps/db.yaml": m.leaf("db"), "apps/web.yaml": m.leaf("web")})
	m.handOver(m.app("root", "argocd", m.folder("apps")))
}

// handOver has Argo CD deploy the root, imports db, and follows the steps up to Resume.
func (m *migration) handOver(root string) {
	m.run("kubectl", "apply", "-f", m.write("root.yaml", root))
	m.awaitApp("db", "Synced", "status", "sync", "status")
	m.awaitApp("web", "Synced", "status", "sync", "status")
	m.before = m.uids()

	out := m.out()
	m.steps = stepsOf(m.shell(fmt.Sprintf("fairlead addon import --out %s argocd/%s-db", out, m.name)))
	if m.unprotected {
		m.shell("sed -i /protectFrom/d " + out + "/*.yaml")
	}
	m.shell(m.steps["Pause"] + m.steps["Protect"])
	m.repo.Push("Import", nil)
	m.must(m.client.Create(m.Context(), &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: m.name}, Spec: addons.GitSyncSpec{Repo: m.url}}))
	eventually.Sees(m, "the add-on is Synced", timeout, func() (bool, string) {
		return m.field(addonKind, m.db().name, "status", "phase") == "Synced", m.field(addonKind, m.db().name, "status", "message")
	})
	m.shell(m.steps["Remove"])
}

// resumeWithoutRecreating runs the Resume step, and checks that the parent never created the Application again.
func (m *migration) resumeWithoutRecreating(parent string) {
	created := func() string {
		return m.shell("kubectl -n argocd get events --field-selector involvedObject.name=" + m.db().name + " -o jsonpath='{range .items[*]}{.involvedObject.uid}{\"\\n\"}{end}' | sort -u")
	}
	before := created()
	m.shell(uncomment(m.steps["Resume"]))
	m.awaitApp(parent, "absent", "metadata", "annotations", "argocd.argoproj.io/refresh")
	m.awaitApp(parent, "Synced", "status", "sync", "status")
	m.wantEqual("the Application", m.appField("db", "metadata", "uid"), "absent")
	m.wantEqual("the UIDs in the Application's Events", created(), before)
	m.wantUnharmed()
}

// cascade waits until Argo CD has created and synced the Application again, and then has the root prune it.
func (m *migration) cascade() {
	m.awaitApp("db", "Succeeded", "status", "operationState", "phase")
	m.awaitApp("db", "Synced", "status", "sync", "status")
	m.repo.Push("Remove the app", map[string]string{"apps/db.yaml": ""})
	m.refreshApp("root")
	m.awaitApp("db", "absent", "metadata", "uid")
}

func (m *migration) wantUnharmed() {
	m.Helper()
	m.wantEqual("the UIDs", m.uids(), m.before)
	m.db().refresh(addons.PhaseSynced)
	m.verify()
}
