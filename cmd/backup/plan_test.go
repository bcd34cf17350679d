package backup

import (
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/deploy"
)

func TestReferencesAreFoundByFieldName(t *testing.T) {
	got := references(parse(t,
		`{apiVersion: crawl.example.com/v1alpha1, kind: ProxyPool, metadata: {namespace: crawl, name: a},
  spec: {list: {secretRef: {name: list}}, template: {spec: {healthCheck: {caSecretRef: {name: ca}}}}}}`,
		`{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: b}, spec: {values: {secretRef: {name: own}},
  valuesFrom: [{configMapRef: {name: values}}], decryption: {secretRef: {name: sops, namespace: flux}}}}`,
	), "system")
	if diff := cmp.Diff("[ConfigMap system/values Secret crawl/ca Secret crawl/list Secret flux/sops]", fmt.Sprint(sorted(got))); diff != "" {
		t.Errorf("references (-want +got):\n%s", diff)
	}
}

func TestEveryReferenceInTheCRDsHasAKnownName(t *testing.T) {
	field := regexp.MustCompile(`(?m)^ +(\w*(?i:secret|configmap)\w*):$`)
	names, _ := fs.Glob(deploy.Files, "crds/*.yaml")
	var found int
	for _, name := range names {
		crd, _ := fs.ReadFile(deploy.Files, name)
		for _, match := range field.FindAllSubmatch(crd, -1) {
			ids := map[id]bool{}
			if addReferences(ids, string(match[1]), map[string]any{"name": "x"}, "y"); len(ids) == 0 {
				t.Errorf("%s: a backup would miss what field %s names", name, match[1])
			}
			found++
		}
	}
	if found == 0 {
		t.Error("the CRDs have no references")
	}
}

func TestUnreadableObjectIsSkippedAndNamed(t *testing.T) {
	p := &plan{create: parse(t,
		`{apiVersion: crawl.example.com/v1alpha1, kind: Proxy, metadata: {namespace: ns, name: typo}, spec: {kvm: {memoryMiB: 4294967296}},
  status: {instances: [{provider: lab, place: host-1, name: proxy-abc}]}}`,
		`{apiVersion: crawl.example.com/v1alpha1, kind: Proxy, metadata: {namespace: ns, name: good}, spec: {kvm: {memoryMiB: 4096}}}`,
	)}
	p.skipUnreadable()

	if len(p.create) != 1 || !strings.Contains(fmt.Sprint(p.warnings), "Proxy ns/typo is not restored, because its spec.kvm.memoryMiB") {
		t.Errorf("create = %v, warnings = %q; want one Proxy, and a warning about the other", p.create, p.warnings)
	}

	if want := "instance proxy-abc of Proxy ns/typo (provider lab, place host-1) becomes an orphan"; !strings.Contains(fmt.Sprint(p.warnings), want) {
		t.Errorf("warnings = %q, want %q", p.warnings, want)
	}
}

func TestPlanInTheSameCluster(t *testing.T) {
	const (
		pool    = `{apiVersion: crawl.example.com/v1alpha1, kind: ProxyPool, metadata: {namespace: ns, name: p, uid: u}, spec: {replicas: %d}}`
		member  = `{apiVersion: crawl.example.com/v1alpha1, kind: Proxy, metadata: {namespace: ns, name: %s, labels: {crawl.example.com/pool: p}}}`
		addon   = `{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: %s}}`
		history = `{apiVersion: v1, kind: Secret, type: ` + storeType + `, metadata: {namespace: ns, name: h, labels: {sets.rendimiento.ai/history: db}}, data: {v: %s}}`
	)
	f := fmt.Sprintf
	backup := parse(t, f(pool, 1), f(member, "a"), f(addon, "db"), f(addon, "web"), f(history, "old"))
	for name, tc := range map[string]struct {
		live    []string
		want    string
		refused bool
	}{
		"a replaced member":   {live: []string{f(pool, 1), f(member, "b")}, want: "skip     Proxy ns/a and its cooldowns"},
		"a resized pool":      {live: []string{f(pool, 2), f(member, "a")}, want: "ProxyPool ns/p differs from the backup in spec.replicas\n", refused: true},
		"a new history":       {live: []string{f(addon, "db"), f(history, "new")}, want: "history of Addon db (Secret ns/h) differs"},
		"a history left over": {live: []string{f(addon, "web"), f(history, "new")}, want: "replace  Secret ns/h"},
	} {
		p := &plan{file: &file{id: "this", ClusterID: "own", Objects: backup, Cooldowns: []proxyCooldowns{{Namespace: "ns", Name: "a"}}}, liveID: "own", live: map[id]*object{}}
		live := parse(t, tc.live...)
		for _, o := range live {
			p.live[idOf(o)] = o
		}
		p.addOwn(slices.DeleteFunc(live, func(o *object) bool { return o.GroupVersionKind() == kindSecret }))
		p.compare()
		got := fmt.Sprintln(p, p.warnings, p.conflictError())
		if !strings.Contains(got, tc.want) || strings.Contains(got, "Undo") || len(p.cooldowns()) > 0 || (p.conflictError() != nil) != tc.refused {
			t.Errorf("%s: cooldowns for %s, and\n%swant %+v", name, proxyCount(len(p.cooldowns())), got, tc)
		}
	}
}

func TestPlan(t *testing.T) {
	secret := func(name, value, extra string) string {
		return fmt.Sprintf(`{apiVersion: v1, kind: Secret, metadata: {namespace: system, name: %s, %s}, data: {v: %s}}`, name, extra, value)
	}
	key := func(value string) string {
		return strings.Replace(secret("addon-sets-key", value, ""), "kind:", "type: "+storeType+", kind:", 1)
	}
	proxy := func(name, extra string) string {
		return fmt.Sprintf(`{apiVersion: crawl.example.com/v1alpha1, kind: Proxy, metadata: {namespace: system, name: %s, labels: {crawl.example.com/pool: p}, %s}, spec: {authSecretRef: {name: login}}}`, name, extra)
	}
	from := func(backup string) string { return "annotations: {" + annotationRestored + ": " + backup + "}" }
	const (
		addon = `{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: db}, spec: {namespace: db}}`
		pool  = `{apiVersion: crawl.example.com/v1alpha1, kind: ProxyPool, metadata: {namespace: system, name: p, %s}}`
		owned = `annotations: {fairlead.example.com/origin: '{"name":"system/a","uid":"u","cluster":"new"}'}`
	)
	backup := parse(t, key("old"), secret("login", "old", ""), secret("database", "old", ""), proxy("a", ""), fmt.Sprintf(pool, ""), addon)
	for name, tc := range map[string]struct {
		live            []string
		create, replace int
		conflicts       []string
	}{
		"a fresh installation":        {live: []string{key("new"), secret("database", "new", "")}, create: 4, replace: 1},
		"the key of a live Addon":     {live: []string{key("new"), addon}, create: 4, conflicts: []string{"Secret system/addon-sets-key differs from the backup in data.v"}},
		"another login":               {live: []string{secret("login", "new", "")}, create: 5, conflicts: []string{"Secret system/login differs from the backup in data.v"}},
		"a login of an undone backup": {live: []string{secret("login", "new", from("other"))}, create: 5, replace: 1},
		"another fleet":               {live: []string{proxy("b", "")}, create: 6, conflicts: []string{"Proxy system/b is not in the backup"}},
		"the same manifest, applied":  {live: []string{proxy("a", owned)}, create: 5, conflicts: []string{"Proxy system/a has its instance under cluster ID new"}},
		"a pool that moved on since":  {live: []string{fmt.Sprintf(pool, from("this")), proxy("b", ""), secret("login", "new", from("this"))}, create: 3},
	} {
		p := &plan{file: &file{id: "this", ClusterID: "old", SystemNamespace: "system", Objects: backup}, liveID: "new", live: map[id]*object{}}
		live := parse(t, tc.live...)
		for _, o := range live {
			p.live[idOf(o)] = o
		}
		p.addOwn(slices.DeleteFunc(live, func(o *object) bool { return o.GroupVersionKind() == kindSecret }))
		if p.compare(); len(p.create) != tc.create || len(p.replace) != tc.replace || !slices.Equal(p.conflicts, tc.conflicts) {
			t.Errorf("%s: creates %s, replaces %s, conflicts %q", name, count(p.create), count(p.replace), p.conflicts)
		}
	}
}
