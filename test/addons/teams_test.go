//go:build verify

package addons_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// teamChart renders whatever its values list, so that one commit covers every scenario.
var teamChart = map[string]string{
	"Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
	"templates/all.yaml": `{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {a: b}}
{{- range .Values.objects }}
---
{{ tpl . $ }}
{{- end }}
`,
}

// team creates the namespace's ServiceAccount with the permissions of the ClusterRole edit. The test cluster does
// not aggregate roles, so it binds the parts of that role.
func (e env) team() *addons.ServiceAccountRef {
	ref := &addons.ServiceAccountRef{Namespace: e.name, Name: "deployer"}
	e.must(e.client.Create(e.Context(), e.deployer()))
	e.grant(ref, e.name, "system:aggregate-to-view", "get", "configmaps")
	e.grant(ref, e.name, "system:aggregate-to-edit", "get", "secrets")
	return ref
}

func (e env) deployer() *corev1.ServiceAccount {
	return &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: e.name, Name: "deployer"}}
}

// grant binds a ClusterRole in a namespace, and waits until the authorizer allows the given request.
func (e env) grant(to *addons.ServiceAccountRef, namespace, role, verb, resource string) {
	e.must(e.client.Create(e.Context(), &rbacv1.RoleBinding{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, GenerateName: "team-"},
		RoleRef:    rbacv1.RoleRef{Kind: "ClusterRole", Name: role},
		Subjects:   []rbacv1.Subject{{Kind: "ServiceAccount", Namespace: to.Namespace, Name: to.Name}},
	}))
	eventually.Until(e, "the binding of "+role+" takes effect", func() bool {
		review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
			User:               "system:serviceaccount:" + to.Namespace + ":" + to.Name,
			ResourceAttributes: &authorizationv1.ResourceAttributes{Namespace: namespace, Verb: verb, Resource: resource},
		}}
		return e.client.Create(e.Context(), review) == nil && review.Status.Allowed
	})
}

// teamRepository commits teamChart as the folder web, together with the given files.
func (e env) teamRepository(files map[string]string) string {
	dir := e.TempDir()
	for name, text := range teamChart {
		files["web/"+name] = text
	}
	for name, text := range files {
		e.must(os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		e.must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	e.run("git", "init", dir)
	e.commit(dir)
	return dir
}

func (e env) renderObjects(want addons.Phase, objects ...string) addons.AddonStatus {
	e.Helper()
	values := "objects:\n"
	for _, o := range objects {
		values += fmt.Sprintf("- %q\n", o)
	}
	return e.edit(fmt.Sprintf(`{"spec":{"values":%q}}`, values), want)
}

func (e env) wantAbsent(o client.Object, namespace, name string) {
	e.Helper()
	if err := e.client.Get(e.Context(), client.ObjectKey{Namespace: namespace, Name: name}, o); !apierrors.IsNotFound(err) {
		e.Errorf("reading %T %s/%s returned %v, want NotFound", o, namespace, name, err)
	}
}

// confinesTeamFolders follows docs/addons/teams.md: two teams deploy from their own folders of one repository.
func confinesTeamFolders(e env) {
	a, b, cluster := e.subtest(e.T, e.name+"-a"), e.subtest(e.T, e.name+"-b"), e.subtest(e.T, e.name+"-cluster")
	repo := e.teamRepository(map[string]string{
		a.name + "/web.yaml":     fmt.Sprintf("{name: %s, namespace: %[1]s, git: {path: web}}", a.name),
		b.name + "/web.yaml":     fmt.Sprintf("{name: %s, namespace: %[1]s, git: {path: web}}", b.name),
		a.name + "/cluster.yaml": fmt.Sprintf("{name: %s, namespace: %s, git: {path: escape}}", cluster.name, a.name),
		"escape/objects.yaml": fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: from-team-a, namespace: %s}}\n---\n", b.name) +
			"{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: from-team-a}, rules: []}\n",
	})
	for _, team := range []env{a, b} {
		g := &addons.GitSync{
			ObjectMeta: metav1.ObjectMeta{Name: team.name},
			Spec:       addons.GitSyncSpec{Repo: repo, Path: team.name, ServiceAccountRef: team.team()},
		}
		e.must(e.client.Create(e.Context(), g))
		e.Cleanup(func() {
			_ = e.client.Delete(context.Background(), g)
			_ = e.client.DeleteAllOf(context.Background(), &addons.Addon{}, client.MatchingLabels{addons.LabelGitSync: g.Name})
		})
	}
	settle := func(team env, want addons.Phase) addons.AddonStatus {
		addon := team.addon()
		eventually.Within(e, "Addon "+team.name+" has its finalizer", time.Minute, func() bool {
			return e.client.Get(e.Context(), client.ObjectKeyFromObject(addon), addon) == nil && len(addon.Finalizers) > 0
		})
		return team.reconciled(addon, want)
	}
	for _, team := range []env{a, b} {
		settle(team, addons.PhaseSynced)
		team.wantFields(snapshot{"ConfigMap a .data.a": "b"})
	}
	message := settle(cluster, addons.PhaseError).Message
	e.contains(message, `User "system:serviceaccount:`+a.name+`:deployer" cannot get resource "clusterroles"`)
	e.contains(message, `cannot get resource "configmaps" in API group "" in the namespace "`+b.name+`"`)
	e.wantAbsent(&rbacv1.ClusterRole{}, "", "from-team-a")
	e.wantAbsent(&corev1.ConfigMap{}, b.name, "from-team-a")
}

// confinesEveryStep takes an add-on with only the role edit through its whole lifecycle.
func confinesEveryStep(e env) {
	const extra = "{apiVersion: v1, kind: ConfigMap, metadata: {name: extra}}"
	const hook = "{apiVersion: v1, kind: ConfigMap, metadata: {name: hook, namespace: %s, annotations: {helm.sh/hook: pre-upgrade}}}"
	other := e.subtest(e.T, e.name+"-other")
	for _, namespace := range []string{other.name, "fairlead-system"} {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "theirs"}, StringData: map[string]string{"values.yaml": "{}", "token": "their-token"}}
		e.must(e.client.Create(e.Context(), secret))
	}
	spec := addons.AddonSpec{
		Source:          addons.AddonSource{Git: &addons.GitSource{Repo: e.teamRepository(map[string]string{}), Path: "web"}},
		CreateNamespace: true, ServiceAccountRef: e.team(), Values: fmt.Sprintf("objects: [%q]", extra),
	}
	e.install(spec)
	e.editConfigMap()
	e.awaitHeals(1)
	e.renderObjects(addons.PhaseSynced, fmt.Sprintf(hook, e.name))
	eventually.Within(e, "the ConfigMap extra is pruned", timeout, func() bool {
		return apierrors.IsNotFound(e.client.Get(e.Context(), client.ObjectKey{Namespace: e.name, Name: "extra"}, &corev1.ConfigMap{}))
	})

	refusal := func(resource, namespace string) string {
		return fmt.Sprintf(`User "system:serviceaccount:%s:deployer" cannot get resource %q in API group "" in the namespace %q`, e.name, resource, namespace)
	}
	e.contains(e.renderObjects(addons.PhaseError, fmt.Sprintf(hook, other.name)).Message, refusal("configmaps", other.name))
	e.wantAbsent(&corev1.ConfigMap{}, other.name, "hook")
	lookup := fmt.Sprintf(`{apiVersion: v1, kind: Secret, metadata: {name: copy}, data: {{ toJson (lookup "v1" "Secret" %q "theirs").data }} }`, other.name)
	e.contains(e.renderObjects(addons.PhaseError, lookup).Message, refusal("secrets", other.name))
	for _, reference := range []struct{ set, unset, namespace string }{
		{`{"valuesFrom":[{"secretRef":{"name":"theirs","optional":true}}]}`, `{"valuesFrom":null}`, "fairlead-system"},
		{`{"decryption":{"secretRef":{"name":"theirs"}}}`, `{"decryption":null}`, "fairlead-system"},
		{`{"source":{"git":{"credentialsSecretRef":{"name":"theirs"}}}}`, `{"source":{"git":{"credentialsSecretRef":null}}}`, "fairlead-system"},
	} {
		e.contains(e.edit(`{"spec":`+reference.set+`}`, addons.PhaseError).Message, refusal("secrets", reference.namespace))
		e.must(e.client.Patch(e.Context(), e.addon(), mergePatch(`{"spec":%s}`, reference.unset)))
	}

	// A permission that is granted later takes effect. Credentials in the account's namespace need none.
	e.grant(spec.ServiceAccountRef, other.name, "system:aggregate-to-edit", "get", "secrets")
	e.must(e.client.Create(e.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: e.name, Name: "theirs"}, StringData: map[string]string{"token": "our-token"}}))
	e.edit(`{"spec":{"source":{"git":{"credentialsSecretRef":{"name":"theirs"}}}}}`, addons.PhaseSynced)

	e.delete(e.deployer())
	e.editConfigMap()
	s := e.await("the drift that cannot be corrected is reported", func(s addons.AddonStatus) bool { return s.Phase == addons.PhaseError })
	e.contains(s.Message, "ServiceAccount "+e.name+"/deployer does not exist")
	e.wantFields(snapshot{"ConfigMap a .data.a": "edited"})
	e.must(e.client.Create(e.Context(), e.deployer()))
	e.refresh(addons.PhaseSynced)
	e.rollBack(1)
	e.keepsHistoryFromOtherTeams(spec, other.team())
}

// keepsHistoryFromOtherTeams removes the add-on, lets another team try its name, and then resumes and uninstalls it.
func (e env) keepsHistoryFromOtherTeams(spec addons.AddonSpec, other *addons.ServiceAccountRef) {
	e.remove(false)
	for _, identity := range []*addons.ServiceAccountRef{other, nil} {
		foreign := spec
		foreign.ServiceAccountRef = identity
		s := e.reconciled(e.create(foreign), addons.PhaseError)
		e.contains(s.Message, "left a release history under another identity")
		if len(s.Releases) > 0 || s.Sets != nil && s.Sets.Inventory != "" {
			e.Errorf("identity %v resumed the history: %+v", identity, s)
		}
		e.remove(identity != nil)
	}

	e.create(spec)
	s := e.await("the history is resumed", func(s addons.AddonStatus) bool { return len(s.Releases) > 0 })
	if first := s.Releases[0]; first.Number != 1 || len(s.Releases) < 3 || !strings.Contains(first.Description, "install") {
		e.Errorf("releases = %+v, want those of the removed Addon", s.Releases)
	}
	e.remove(true)
	e.wantAbsent(&corev1.ConfigMap{}, e.name, "a")
}

// needsOnlyHelmsPermissions uses a role with which `helm install --create-namespace` and `kubectl apply` succeed.
func needsOnlyHelmsPermissions(e env) {
	ref, created := e.team(), e.name+"-created"
	role := &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: e.name}, Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{""}, Resources: []string{"namespaces"}, Verbs: []string{"get", "create"}},
		{APIGroups: []string{""}, Resources: []string{"configmaps"}, Verbs: []string{"get", "create", "patch", "delete"}},
		{APIGroups: []string{""}, Resources: []string{"secrets"}, Verbs: []string{"list"}},
		{APIGroups: []string{""}, Resources: []string{"namespaces"}, Verbs: []string{"patch"}, ResourceNames: []string{e.name}},
	}}
	e.must(e.client.Create(e.Context(), role))
	e.must(e.client.Create(e.Context(), &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: e.name}, RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: role.Name},
		Subjects: []rbacv1.Subject{{Kind: "ServiceAccount", Namespace: ref.Namespace, Name: ref.Name}},
	}))
	e.grant(ref, e.name, "system:aggregate-to-view", "create", "namespaces")
	e.must(e.client.Patch(e.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: e.name}},
		mergePatch(`{"metadata":{"labels":{"old":"label"}}}`), client.FieldOwner("kubectl-create")))
	e.reconciled(e.create(addons.AddonSpec{
		Source:    addons.AddonSource{Git: &addons.GitSource{Repo: e.teamRepository(map[string]string{}), Path: "web"}},
		Namespace: created, CreateNamespace: true, Adopt: true, AllowAdoptChanges: true, ServiceAccountRef: ref,
		Values: fmt.Sprintf(`objects: ["{apiVersion: v1, kind: Namespace, metadata: {name: %s}}"]`, e.name),
	}), addons.PhaseSynced)
	e.must(e.client.Get(e.Context(), client.ObjectKey{Namespace: created, Name: "a"}, &corev1.ConfigMap{}))
}

// uninstallsAfterTheTeamsNamespace deletes the namespace, and with it the ServiceAccount, before the add-on.
func uninstallsAfterTheTeamsNamespace(e env) {
	e.install(addons.AddonSpec{
		Source: addons.AddonSource{Git: &addons.GitSource{Repo: e.teamRepository(map[string]string{}), Path: "web"}}, ServiceAccountRef: e.team(),
	})
	e.delete(e.deployer())
	e.deleteNamespace()
	e.remove(true)
}
