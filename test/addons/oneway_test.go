//go:build verify

package addons_test

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// oneWay counts the changes that the cluster will not take back.
type oneWay struct {
	// grown is how much a volume claim has grown, and migrated a version that an admission policy lets only rise.
	grown, migrated int
	// sealed makes a ConfigMap immutable.
	sealed bool
}

// allowOneWayChanges creates the storage class and the admission policy, and waits until the policy is enforced.
func (e env) allowOneWayChanges() {
	e.run("kubectl", "apply", "--server-side", "-f", "testdata/one-way.yaml")
	eventually.Within(e, "the admission policy is enforced", timeout, func() bool {
		probe := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: e.name, Name: "probe", Labels: map[string]string{"one-way": "true"}}}
		return e.client.Create(e.Context(), probe, client.DryRunAll) != nil
	})
}

// bindClaim stands in for a provisioner. Only a bound claim can grow.
func (e env) bindClaim(name string) {
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: e.name, Name: name}}
	e.must(e.client.Status().Patch(e.Context(), claim, mergePatch(`{"status":{"phase":"Bound","capacity":{"storage":"1Gi"}}}`)))
}

func (w oneWay) objects() []string {
	return []string{
		fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: grown},
  spec: {storageClassName: one-way, accessModes: [ReadWriteOnce], resources: {requests: {storage: %dGi}}}}`, 1+w.grown),
		fmt.Sprintf(`{apiVersion: v1, kind: ConfigMap, metadata: {name: migrated, labels: {one-way: "true"}}, data: {version: "%d"}}`, w.migrated),
		fmt.Sprintf(`{apiVersion: v1, kind: ConfigMap, metadata: {name: sealed}, immutable: %t, data: {sealed: "%[1]t"}}`, w.sealed),
	}
}

// since returns the names of the objects that cannot return to an earlier state.
func (w oneWay) since(earlier oneWay) (names []string) {
	for name, differs := range map[string]bool{"grown": w.grown != earlier.grown, "migrated": w.migrated != earlier.migrated, "sealed": w.sealed != earlier.sealed} {
		if differs {
			names = append(names, name)
		}
	}
	return names
}

// upgradeOneWay upgrades with a change that cannot be undone. The kinds of change take turns.
func (s *sequence) upgradeOneWay() {
	v := s.next()
	s.turn++
	switch {
	case s.turn%3 == 0 && !v.sealed:
		v.sealed = true
	case s.turn%3 == 1:
		v.migrated++
	default:
		v.grown++
	}
	s.apply(v)
	if v.grown > 0 {
		for _, side := range []env{s.ours, s.helm} {
			side.resizeClaim("grown", 1+v.grown)
		}
	}
}

// resizeClaim stands in for the resizer. Until it has run, the API server lets a claim shrink again.
func (e env) resizeClaim(name string, gibibytes int) {
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: e.name, Name: name}}
	e.must(e.client.Status().Patch(e.Context(), claim, mergePatch(`{"status":{"capacity":{"storage":"%dGi"}}}`, gibibytes)))
}

// helmRollBack rolls Helm's side back, and returns the names of the objects that it could not restore. Helm
// updates all other objects, and then fails.
func (s *sequence) helmRollBack(revision int, flags ...string) (unrestored []string) {
	target := s.helmSettings[revision]
	unrestored = s.wanted.since(target.oneWay)
	args := append([]string{"rollback", s.chart, fmt.Sprint(revision), "--history-max=0"}, flags...)
	out, err := s.helm.command(localtest.Program(s.helm, "helm"), args...).CombinedOutput()
	if (err != nil) != (len(unrestored) > 0) || strings.Count(string(out), "cannot patch") < len(unrestored) {
		s.helm.Fatalf("helm %v: %v, want it to fail on %v\n%s", args, err, unrestored, out)
	}
	s.helmRevision++
	s.helmSettings[s.helmRevision] = target
	if err == nil {
		return nil
	}
	// A failed rollback does not prune, and does not become the base of Helm's next upgrade while another revision
	// counts as deployed. Do both by hand.
	for i := range extras {
		if i != target.serial%extras {
			s.helm.delete(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: s.helm.name, Name: fmt.Sprint("extra-", i)}})
		}
	}
	var deployed corev1.SecretList
	s.helm.must(s.helm.client.List(s.helm.Context(), &deployed, client.InNamespace(s.helm.name), client.MatchingLabels{"owner": "helm", "status": "deployed"}))
	for _, record := range deployed.Items {
		s.helm.must(s.helm.client.Patch(s.helm.Context(), &record, mergePatch(`{"metadata":{"labels":{"status":"superseded"}}}`)))
	}
	return unrestored
}
