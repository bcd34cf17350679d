//go:build verify

package addons_test

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

var (
	stepTitle = regexp.MustCompile(`(?m)^# (Pause|Protect|To go back|Commit|Remove|Resume|Verify)\b.*\n`)
	verdict   = regexp.MustCompile(`(?m)^(safe|unsafe|unknown) +[\w ]+ \S+/(\S+):`)
)

// handOver is an import whose printed commands a test runs. Flux's controllers are not packaged, so the test checks
// the conditions under which their source syncs or deletes, and names the function that has each. The soak tests run
// a real Argo CD, except for its progressive syncs.
type handOver struct {
	operator
	out   string
	steps map[string]string
}

func handsOverSafely(o operator) {
	h := handOver{operator: o, out: o.TempDir(), steps: map[string]string{}}
	h.importApps()
	before := h.settings()
	h.wantVerdicts("argocd-apps of-folder of-helm of-operator of-part of-terraform of-whole")

	o.shell(h.steps["Pause"])
	h.checkPaused()
	o.shell(uncomment(sample(h.steps["To go back"])))
	if diff := cmp.Diff(before, h.settings()); diff != "" {
		o.Errorf("going back changed the apps (-before +after):\n%s", diff)
	}
	o.shell(sample(h.steps["Pause"]))
	o.contains(h.wantVerdicts("argocd-apps of-folder of-helm of-operator of-part of-terraform of-whole"), "/folder can delete its Namespace")

	o.shell(h.steps["Protect"])
	h.checkProtected()
	h.adoptRelease()
	h.remove()
	// The set would create its Application again, and the Kustomization its HelmRelease, but neither has done so.
	h.wantVerdicts("")

	// The user excludes the Application from the set, which deletes it, but forgets to edit the Kustomization's source.
	o.delete(o.object(application, "of-part"))
	o.contains(h.wantVerdicts("of-part"), "/part still lists")
	o.setStatus(o.object(applicationSet, "part"), map[string]any{})
	h.resume()
	// The suspended HelmRelease is still there, so the Kustomization cannot create an active one.
	o.contains(h.wantVerdicts(""), "/of-folder: it is paused, and its parents skip it")
	o.delete(o.object(helmRelease, "of-folder"))
	o.contains(h.wantVerdicts("of-folder"), "/folder still lists")
	o.setStatus(o.object(kustomization, "folder"), map[string]any{})
	h.wantVerdicts("")
	o.wantEqual("the resumed set", h.field(applicationSet, "part", "spec", "strategy", "type"), "RollingSync")
	o.wantEqual("the resumed instance", h.annotation(fluxInstance, "flux", "fluxcd.controlplane.io/reconcile"), "enabled")
}

func (h handOver) importApps() {
	text, err := os.ReadFile("testdata/handover/apps.yaml")
	h.must(err)
	h.createAll(strings.NewReplacer(
		"ARGO_SPEC", `project: default, destination: {namespace: NAMESPACE}, source: {repoURL: "https://charts.example", chart: web, targetRevision: 1.0.0}`,
		"FLUX_SPEC", "interval: 1h, chart: {spec: {chart: web, sourceRef: {kind: HelmRepository, name: charts}}}",
	).Replace(string(text)))
	patch := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"project":"other"}}`))
	h.must(h.client.Patch(h.Context(), h.object(application, "of-terraform"), patch, client.FieldOwner("Terraform")))
	_, server := h.serve("testdata/handover/argocd-apps")
	h.run("helm", "install", "argocd-apps", "testdata/handover/argocd-apps")

	refusal, _ := h.tryShell("fairlead addon import of-terraform --out " + h.out)
	h.contains(refusal, "is managed by the field manager Terraform")
	_, unmark, _ := strings.Cut(refusal, "then run: ")
	h.shell(strings.Split(unmark, "\n")[0])

	report := h.shell(fmt.Sprintf("fairlead addon import --accept-lost-protection --out %s --chart-repo %s argocd-apps of-part of-whole of-folder of-operator of-terraform", h.out, server.URL))
	maps.Copy(h.steps, stepsOf(report))
}

// stepsOf returns the text of each step of a report, by its title.
func stepsOf(report string) map[string]string {
	steps, bodies := map[string]string{}, stepTitle.Split(report, -1)[1:]
	for i, title := range stepTitle.FindAllStringSubmatch(report, -1) {
		steps[title[1]] = bodies[i]
	}
	return steps
}

// sample returns the commands of a step for the apps that handOver.settings covers, one for each way of pausing.
func sample(step string) string {
	return strings.Join(regexp.MustCompile(`(?m)^.* (part|of-part|folder|flux) --type=merge .*$`).FindAllString(step, -1), "\n")
}

func uncomment(step string) string { return strings.ReplaceAll(step, "#    ", "") }

// settings returns everything that the pause may change. A patch cannot remove the maps that it has emptied.
func (h handOver) settings() map[string]string {
	all := map[string]string{}
	for name, kind := range map[string]string{"part": applicationSet, "of-part": application, "folder": kustomization, "flux": fluxInstance} {
		item := h.object(kind, name)
		text := fmt.Sprint(item.GetAnnotations(), item.GetFinalizers(), item.Object["spec"])
		all[name] = strings.NewReplacer("preservedFields:map[] ", "", "syncPolicy:map[] ", "").Replace(text)
	}
	return all
}

func (h handOver) annotation(kind, name, key string) string {
	return h.field(kind, name, "metadata", "annotations", key)
}

func (h handOver) checkPaused() {
	h.wantEqual("the sibling", h.field(application, "sibling", "spec", "syncPolicy"), "map[automated:map[]]")
	h.contains(h.field(applicationSet, "part", "spec", "ignoreApplicationDifferences"), `mine")]] map[jsonPointers:[/spec/syncPolicy /metadata/finalizers]]]`)
	// Argo CD's SyncDesiredApplications starts syncs for a RollingSync strategy.
	h.wantEqual("strategy", h.field(applicationSet, "part", "spec", "strategy"), "absent")

	// Flux's finalizerShouldDeleteResources and reconcileDelete, and the operator's IsDisabled.
	for name, kind := range map[string]string{"folder": kustomization, "sync": kustomization, "of-folder": helmRelease, "of-operator": helmRelease} {
		h.wantEqual(name+": suspend", h.field(kind, name, "spec", "suspend"), "true")
	}
	h.wantEqual("the ResourceSet", h.annotation(resourceSet, "tenants", "fluxcd.controlplane.io/reconcile"), "disabled")
	h.wantEqual("the FluxInstance", h.annotation(fluxInstance, "flux", "fluxcd.controlplane.io/reconcile"), "disabled")
}

// checkProtected checks the exclusion of Flux's deleteObjects, and that Flux's clean-up leaves it in place.
func (h handOver) checkProtected() {
	const key = "kustomize.toolkit.fluxcd.io/prune"
	for name, kind := range map[string]string{h.name: "Namespace.v1.", "data": "PersistentVolumeClaim.v1.", "system:web": "Role.v1.rbac.authorization.k8s.io"} {
		h.wantEqual(name, h.annotation(kind, name, key), "disabled")
		for _, entry := range h.object(kind, name).GetManagedFields() {
			if strings.HasPrefix(entry.Manager, "kubectl") {
				h.Errorf("%s has the field manager %s, whose changes Flux undoes", name, entry.Manager)
			}
		}
	}
	h.wantEqual("another app's Namespace", h.annotation("Namespace.v1.", "default", key), "absent")
}

// adoptRelease has the worker adopt the Helm release that holds an Application, which it must neither manage nor prune.
func (h handOver) adoptRelease() {
	file := filepath.Join(h.out, "argocd-apps.yaml")
	text, err := os.ReadFile(file)
	h.must(err)
	d, err := definition.Parse(file, text)
	h.must(err)
	a := d.Addon()
	a.Name, a.Spec.ReleaseName = h.name, d.Name
	h.must(h.client.Create(h.Context(), a))
	h.Cleanup(func() { _ = h.client.Delete(context.Background(), a) })
	h.reconciled(a, addons.PhaseSynced)
	h.wantEqual("the ConfigMap's owner", h.object("ConfigMap.v1.", "beside").GetLabels()[addons.LabelAddon], h.name)
	h.wantEqual("the Application's owner", h.object(application, "of-helm").GetLabels()[addons.LabelAddon], "")
}

func (h handOver) remove() {
	deleted := h.orphanDependents("whole")
	h.shell(h.steps["Remove"])
	// The set's Reconcile deletes its Applications for deletionOrder: Reverse, and Kubernetes does without the orphan finalizer.
	set := deleted()
	if set == nil || strings.Contains(fmt.Sprint(set.Object["spec"]), "Reverse") {
		h.Errorf("the set was deleted as %v, want the orphan finalizer and no strategy", set)
	}
	h.refresh(addons.PhaseSynced)
	left := h.shell("kubectl -n " + h.name + " get applications,applicationsets,kustomizations,helmreleases,resourcesets,fluxinstances,secrets -o jsonpath={..metadata.name}")
	h.wantEqual("what is left", left, "of-part sibling part {{name}} folder of-folder flux")
	// The ExclusionSelector of Flux's apply, and the Exclusions of its deleteObjects.
	h.wantEqual("the pinned release", h.annotation(helmRelease, "of-folder", "kustomize.toolkit.fluxcd.io/reconcile"), "disabled")
	h.wantEqual("the instance's sync", h.field(fluxInstance, "flux", "spec", "sync"), "absent")
	h.contains(h.steps["Resume"], "/folder would create these again: HelmRelease "+h.name+"/of-folder.")
}

// resume runs the Resume step. It stands in for source-controller, which reports the request that it has handled.
func (h handOver) resume() {
	const gitRepository = "GitRepository.v1.source.toolkit.fluxcd.io"
	var group sync.WaitGroup
	defer group.Wait()
	group.Go(func() {
		if out, err := h.tryShell(uncomment(h.steps["Resume"])); err != nil {
			h.Errorf("the Resume step: %v\n%s", err, out)
		}
	})
	request := func() string { return h.annotation(gitRepository, "git", "reconcile.fluxcd.io/requestedAt") }
	eventually.Within(h, "a fetch is requested", timeout, func() bool { return request() != "absent" })
	h.wantEqual("suspend before the fetch", h.field(kustomization, "folder", "spec", "suspend"), "true")
	h.setStatus(h.object(gitRepository, "git"), map[string]any{"lastHandledReconcileAt": request(), "conditions": []any{map[string]any{
		"type": "Ready", "status": "True", "reason": "Succeeded", "message": "stored", "lastTransitionTime": "2026-01-01T00:00:00Z",
	}}})
	group.Wait()
	h.wantEqual("suspend after the fetch", h.field(kustomization, "folder", "spec", "suspend"), "absent")
}

// wantVerdicts runs the Verify step, and checks which apps are not safe. It returns the output.
func (h handOver) wantVerdicts(unsafe string) string {
	h.Helper()
	out, err := h.tryShell(h.steps["Verify"])
	var got []string
	for _, line := range verdict.FindAllStringSubmatch(out, -1) {
		if line[1] != "safe" {
			got = append(got, line[2])
		}
	}
	if strings.Join(got, " ") != unsafe || (err == nil) != (unsafe == "") {
		h.Errorf("--verify: %v, want these to be unsafe: %q\n%s", err, unsafe, out)
	}
	return out
}
