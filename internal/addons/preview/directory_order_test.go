package preview

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

// node is an add-on. Its objects have the form "Kind.group namespace/name".
type node struct {
	dependsOn, team string
	stays           bool
	objects         []string
	// deleted is the Unix time of the deletion, or 0.
	deleted int64
}

func TestUsers(t *testing.T) {
	type users = map[string][]string
	crd, widget := []string{"CustomResourceDefinition.apiextensions.k8s.io /widgets.example.com"}, []string{"Widget.example.com a/w"}
	for name, c := range map[string]struct {
		nodes map[string]node
		want  users
	}{
		"a dependent that stays holds nothing": {map[string]node{"app": {dependsOn: "op", stays: true}, "op": {}}, users{}},
		"a missing dependency":                 {map[string]node{"app": {dependsOn: "gone"}}, users{}},
		"through an add-on that stays": {
			map[string]node{"app": {dependsOn: "mid"}, "mid": {dependsOn: "op", stays: true}, "op": {}}, users{"mid": {"app"}, "op": {"app"}},
		},
		"a cycle": {
			map[string]node{"a": {dependsOn: "b"}, "b": {dependsOn: "a"}, "c": {dependsOn: "a"}}, users{"a": {"c"}, "b": {"a", "c"}},
		},
		"a dependency that is gone may have led to anything in the same removal": {
			map[string]node{"app": {dependsOn: "gone", deleted: 100}, "op": {deleted: 101}, "later": {deleted: 200}}, users{"op": {"app"}},
		},
		"custom resources without dependsOn": {map[string]node{"app": {objects: widget}, "op": {objects: crd}}, users{"op": {"app"}}},
		"a child does not wait for the parent that deletes it": {
			map[string]node{"parent": {objects: append([]string{"Addon.rendimiento.ai /op"}, widget...)}, "op": {objects: crd}}, users{},
		},
		"nor through another add-on": {
			map[string]node{"parent": {dependsOn: "app", objects: []string{"Addon.rendimiento.ai /op"}}, "app": {dependsOn: "op"}, "op": {}}, users{"op": {"app"}},
		},
		"dependsOn overrules custom resources": {
			map[string]node{"a": {dependsOn: "b", objects: crd}, "b": {objects: widget}}, users{"b": {"a"}},
		},
		"the account and its permissions": {
			map[string]node{
				"app":      {team: "a", objects: widget},
				"accounts": {objects: []string{"ServiceAccount a/deployer"}},
				"roles":    {objects: []string{"RoleBinding.rbac.authorization.k8s.io a/edit"}},
				"others":   {objects: []string{"RoleBinding.rbac.authorization.k8s.io b/edit", "ServiceAccount b/deployer"}},
			},
			users{"accounts": {"app"}, "roles": {"app"}},
		},
		"another team": {map[string]node{"app": {dependsOn: "op", team: "a"}, "op": {team: "b"}}, users{}},
	} {
		if diff := cmp.Diff(c.want, graphOf(c.nodes).Users()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func graphOf(nodes map[string]node) uninstallGraph {
	g := uninstallGraph{Addons: map[string]*addons.Addon{}, Leaving: map[string]bool{}, Objects: map[string][]manifest.ID{}}
	for name, n := range nodes {
		a := &addons.Addon{}
		for _, d := range strings.Fields(n.dependsOn) {
			a.Spec.DependsOn = append(a.Spec.DependsOn, addons.Dependency{Name: d})
		}
		if n.team != "" {
			a.Spec.ServiceAccountRef = &addons.ServiceAccountRef{Namespace: n.team, Name: "deployer"}
		}
		if n.deleted > 0 {
			a.DeletionTimestamp = new(metav1.Unix(n.deleted, 0))
		}
		g.Addons[name] = a
		if !n.stays {
			g.Leaving[name] = true
		}
		for _, text := range n.objects {
			kind, path, _ := strings.Cut(text, " ")
			id := manifest.ID{GroupKind: schema.ParseGroupKind(kind)}
			id.Namespace, id.Name, _ = strings.Cut(path, "/")
			g.Objects[name] = append(g.Objects[name], id)
		}
	}
	return g
}
