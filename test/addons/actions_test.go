//go:build verify

package addons_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
)

var versions = []string{"1.0.0", "2.0.0"}

// extras is the number of ConfigMap names that upgrades rotate through. Each release renders only one of them.
const extras = 3

// settings are the inputs of a release that the actions vary.
type settings struct {
	version string
	// serial changes with every upgrade, and decides which optional fields and objects exist.
	serial int
	// fails names the hook event whose Job fails, or is empty.
	fails   string
	patched bool
	oneWay
}

type releaseState int

const (
	synced releaseState = iota
	failed
	rolledBack
)

type action struct {
	name     string
	possible func(*sequence) bool
	do       func(*sequence)
}

func inState(states ...releaseState) func(*sequence) bool {
	return func(s *sequence) bool { return slices.Contains(states, s.state) }
}

var actions = []action{
	{"upgrade", inState(synced, failed, rolledBack), (*sequence).upgrade},
	{"failed hook", inState(synced, rolledBack), (*sequence).failHook},
	{"revert", inState(failed), func(s *sequence) { s.apply(s.good) }},
	{"rollback", func(s *sequence) bool { return len(s.targets()) > 0 }, (*sequence).rollBack},
	{"rotate the password", inState(synced), (*sequence).rotate},
	{"hand edit", inState(synced, rolledBack), (*sequence).editByHand},
	{"delete the Secret", inState(synced, rolledBack), (*sequence).deleteSecret},
	{"patch", inState(synced), (*sequence).togglePatch},
	{"delete and restore the Addon", inState(synced, rolledBack), (*sequence).restoreAddon},
	{"source down or up", inState(synced), (*sequence).toggleSource},
}

const servicePatch = `[{"op":"add","path":"/spec/sessionAffinity","value":"ClientIP"}]`

func (s *sequence) valuesOf(v settings) string {
	objects := v.objects()
	for _, event := range []string{"pre-install", "pre-upgrade", "post-upgrade", "pre-rollback"} {
		name := event
		if event == v.fails {
			name += "-fails"
		}
		objects = append(objects, fmt.Sprintf(`{apiVersion: batch/v1, kind: Job,
  metadata: {name: %s, labels: {sequence: hook}, annotations: {helm.sh/hook: %s, helm.sh/hook-delete-policy: "before-hook-creation,hook-succeeded,hook-failed"}},
  spec: {template: {spec: {restartPolicy: Never, containers: [{name: hook, image: example.test/hook}]}}}}`, name, event))
	}
	objects = append(objects, fmt.Sprintf(`{apiVersion: v1, kind: ConfigMap, metadata: {name: extra-%d}, data: {serial: "%d"}}`, v.serial%extras, v.serial))
	return fmt.Sprintf(s.values, strings.Join(objects, ", "), fmt.Sprintf(`label-%d: "%d"`, v.serial%2, v.serial))
}

func (s *sequence) install(repository string) {
	s.wanted = settings{version: versions[0]}
	s.good, s.fetched = s.wanted, versions[:1]
	s.helmUpgrade(s.wanted, "--install")
	s.record(s.ours.install(addons.AddonSpec{
		ReleaseName: s.chart, Values: s.valuesOf(s.wanted),
		Source: addons.AddonSource{Helm: &addons.HelmSource{Repo: repository, Chart: s.chart, Version: s.wanted.version}},
	}))
	s.ours.bindClaim("grown")
	s.helm.bindClaim("grown")
}

// upgrade makes a change that cannot be undone at every other Helm revision.
func (s *sequence) upgrade() {
	if s.helmRevision%2 == 0 {
		s.apply(s.next())
		return
	}
	s.upgradeOneWay()
}

// next returns new settings. While the source is down, only cached versions are available.
func (s *sequence) next() settings {
	available := versions
	if s.sourceDown.Load() {
		available = s.fetched
	}
	return settings{version: available[s.random.IntN(len(available))], serial: max(s.wanted.serial+1, s.helmRevision), patched: s.wanted.patched, oneWay: s.wanted.oneWay}
}

func (s *sequence) apply(v settings) {
	if s.state == failed && s.wanted.fails == "post-upgrade" {
		// Helm upgrades from its last deployed revision, so it would leak the objects that the failed revision
		// added. Roll it back first.
		s.helmRollBack(s.helmRevision-1, "--no-hooks")
		for i := range extras {
			s.recreated[fmt.Sprintf("ConfigMap extra-%d .metadata.uid", i)] = true
		}
	}
	// After a failed rollback, none of Helm's revisions may count as deployed.
	if s.crossed {
		s.forgetUnappliedRevision()
	}
	s.helmUpgrade(v)
	var patches []addons.Patch
	if v.patched {
		patches = []addons.Patch{{Target: &addons.PatchTarget{Kind: "Service"}, Patch: servicePatch}}
	}
	encodedPatches, err := json.Marshal(patches)
	s.ours.must(err)
	edit := fmt.Sprintf(`{"spec":{"values":%q,"patches":%s,"source":{"helm":{"version":%q}}}}`, s.valuesOf(v), encodedPatches, v.version)
	if s.wanted = v; !slices.Contains(s.fetched, v.version) {
		s.fetched = versions
	}
	if v.fails != "" {
		s.ours.contains(s.ours.edit(edit, addons.PhaseError).Message, v.fails+"-fails")
		s.state = failed
		return
	}
	s.record(s.ours.edit(edit, addons.PhaseSynced))
	s.state, s.good = synced, v
}

func (s *sequence) helmUpgrade(v settings, flags ...string) {
	dir := s.helm.TempDir()
	values := filepath.Join(dir, "values.yaml")
	s.helm.must(os.WriteFile(values, []byte(s.valuesOf(v)), 0o600))
	if v.patched {
		kustomization := fmt.Sprintf("resources: [all.yaml]\npatches: [{target: {kind: Service}, patch: '%s'}]", servicePatch)
		s.helm.must(os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(kustomization), 0o600))
		script := fmt.Sprintf("cd %q && cat > all.yaml && %q kustomize", dir, localtest.Program(s.helm, "kubectl"))
		flags = append(flags, "--post-renderer=sh", "--post-renderer-args=-c", "--post-renderer-args="+script)
	}
	archive := filepath.Join(s.archives, s.chart+"-"+v.version+".tgz")
	args := append([]string{"upgrade", s.chart, archive, "--values", values, "--history-max=0", noOpenAPI}, flags...)
	out, err := s.helm.command(localtest.Program(s.helm, "helm"), args...).CombinedOutput()
	if (err != nil) != (v.fails != "") {
		s.helm.Fatalf("helm %v: %v\n%s", args, err, out)
	}
	s.helmRevision++
	s.helmSettings[s.helmRevision] = v
}

// record maps Fairlead's latest release to Helm's current revision.
func (s *sequence) record(status addons.AddonStatus) {
	s.revisions[status.Releases[len(status.Releases)-1].Number] = s.helmRevision
}

func (s *sequence) failHook() {
	v := s.next()
	v.fails = []string{"pre-upgrade", "post-upgrade"}[s.random.IntN(2)]
	s.apply(v)
}

// targets returns the successful releases other than the current one, which are the possible rollback targets.
func (s *sequence) targets() []int32 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.revisions)), func(n int32) bool { return s.revisions[n] == s.helmRevision })
}

// forgetUnappliedRevision deletes Helm's record of an upgrade that failed before it applied anything. Helm would
// compute a rollback from it, and also an upgrade if no revision counts as deployed.
func (s *sequence) forgetUnappliedRevision() {
	if s.state == failed && s.wanted.fails == "pre-upgrade" {
		s.helm.delete(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: s.helm.name, Name: fmt.Sprintf("sh.helm.release.v1.%s.v%d", s.chart, s.helmRevision)}})
		s.helmRevision--
	}
}

func (s *sequence) rollBack() {
	targets := s.targets()
	target := targets[s.random.IntN(len(targets))]
	s.forgetUnappliedRevision()
	unrestored := s.helmRollBack(s.revisions[target])
	status := s.ours.rollBack(target)
	for _, name := range unrestored {
		s.ours.Log("not restored:", name)
		s.ours.contains(status.Warning, s.ours.name+"/"+name)
	}
	s.record(status)
	s.state, s.crossed = rolledBack, s.crossed || len(unrestored) > 0
}

// rollBack requests a rollback, approves its plan and waits for the result.
func (e env) rollBack(release int32) addons.AddonStatus {
	e.Helper()
	s := e.edit(fmt.Sprintf(`{"metadata":{"annotations":{%q:"%d"}}}`, addons.AnnotationRollbackTo, release), addons.PhaseOutOfSync)
	last := s.Releases[len(s.Releases)-1].Number
	var approved string
	return e.await("the rollback ends", func(s addons.AddonStatus) bool {
		a := e.addon()
		e.must(e.client.Get(e.Context(), client.ObjectKeyFromObject(a), a))
		switch {
		case s.ObservedInputs != a.Inputs(nil):
		case s.Releases[len(s.Releases)-1].Number > last:
			return s.Sync == nil && a.Annotations[addons.AnnotationRollbackTo] == ""
		case s.Phase != addons.PhaseOutOfSync || s.Plan.Hash == approved:
		// Fairlead postpones a prune while another add-on, here one of a concurrent test, is slow to render.
		// That changes the plan or stops the sync, so refresh and approve again.
		case strings.Contains(s.Warning, "is not deleted yet"):
			e.must(e.client.Patch(e.Context(), a, mergePatch(`{"metadata":{"annotations":{%q:%q}}}`, addons.AnnotationRefresh, a.ResourceVersion)))
		case approved == "" || strings.Contains(s.History[len(s.History)-1].Message, "would now be kept"):
			approved = s.Plan.Hash
			e.must(e.client.Patch(e.Context(), a, mergePatch(`{"spec":{"approve":%q}}`, approved)))
		default:
			e.Fatalf("plan %s was approved, but now: %s\n%v", approved, s.Message, s.History)
		}
		return false
	})
}

// rotate changes the password by hand on both sides. Helm needs an upgrade to update the fields derived from
// it; Fairlead must do so by itself.
func (s *sequence) rotate() {
	for _, side := range []env{s.ours, s.helm} {
		side.must(side.client.Patch(side.Context(), s.secretIn(side), mergePatch(`{"stringData":{%q:"rotated-%d"}}`, s.key, s.helmRevision)))
	}
	s.helmUpgrade(s.wanted, "--no-hooks")
	s.compare("rotating the password")
	s.record(s.ours.refresh(addons.PhaseSynced))
}

func (s *sequence) secretIn(side env) client.Object {
	return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: side.name, Name: s.secret}}
}

// editByHand and deleteSecret touch only Fairlead's side, which must return to Helm's state.
func (s *sequence) editByHand() {
	s.ours.tamper(&corev1.Service{}, s.chart, `[{"op":"replace","path":"/spec/ports/0/port","value":81},{"op":"replace","path":"/spec/selector","value":{"app":"other"}}]`)
}

func (s *sequence) deleteSecret() {
	s.recreated["Secret "+s.secret+" .metadata.uid"] = true
	s.ours.must(s.ours.client.Delete(s.ours.Context(), s.secretIn(s.ours)))
}

func (s *sequence) togglePatch() {
	v := s.wanted
	v.patched = !v.patched
	s.apply(v)
}

func (s *sequence) restoreAddon() {
	a := s.ours.addon()
	s.ours.must(s.ours.client.Get(s.ours.Context(), client.ObjectKeyFromObject(a), a))
	s.ours.remove(false)
	a = s.ours.create(a.Spec)
	s.ours.await("the add-on is back", func(status addons.AddonStatus) bool {
		return status.ObservedInputs == a.Inputs(nil) && status.Phase != addons.PhaseSyncing && status.Phase != addons.PhasePending
	})
}

func (s *sequence) toggleSource() {
	s.sourceDown.Store(!s.sourceDown.Load())
	s.ours.refresh(addons.PhaseSynced)
}
