package backup

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"example.com/fairlead/internal/pkg/kube"
)

const (
	savedGitSync = `{apiVersion: rendimiento.ai/v1alpha1, kind: GitSync, metadata: {name: apps}, status: {%s}}`
	savedAddon   = `{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, spec: {values: %s}, metadata: {name: db, labels: {rendimiento.ai/gitsync: apps},
  annotations: {rendimiento.ai/source: addons/db.yaml@c1, fairlead.example.com/restored-from: %s}}}`
	savedPool   = `{apiVersion: crawl.example.com/v1alpha1, kind: ProxyPool, metadata: {namespace: %s, name: eu}, spec: {list: {secretRef: {name: list}}}}`
	savedMember = `{apiVersion: crawl.example.com/v1alpha1, kind: Proxy, metadata: {namespace: a, name: eu-1, labels: {crawl.example.com/pool: eu}}, spec: {authSecretRef: {name: login}}}`
	savedSecret = `{apiVersion: v1, kind: Secret, metadata: {namespace: %s, name: %s, labels: {%s}}, data: {v: %s}}`
)

func savedInstallation(t *testing.T, selectors string) (*file, error) {
	f := fmt.Sprintf
	saved := &file{
		id: "this", ClusterID: "own", SystemNamespace: "system", commits: map[string]string{"apps": "c1"}, Cooldowns: []proxyCooldowns{{Namespace: "a", Name: "eu-1"}},
		Objects: parse(t, f(savedGitSync, "commit: c1"), f(savedAddon, "old", "other"), f(savedPool, "a"), f(savedPool, "b"), savedMember,
			f(savedSecret, "a", "list", "", "old"), f(savedSecret, "a", "login", "", "old"), f(savedSecret, "system", "addon-sets-key", "", "old"),
			f(savedSecret, "system", "history", "sets.rendimiento.ai/history: db", "old"), f(savedSecret, "system", "set", labelSetOwner+": db", "old"),
			f(savedSecret, "system", "other-set", labelSetOwner+": web", "old")),
	}
	if selectors == "" {
		return saved, nil
	}
	return saved, saved.reduce(strings.Fields(selectors))
}

func TestOnlySelectsObjectsWithWhatTheyNeed(t *testing.T) {
	for selectors, want := range map[string]string{
		"pool/a/eu":            "[eu eu-1 list login]",
		"ProxyPools":           "[eu eu eu-1 list login]",
		"addon/db secret/list": "[db list addon-sets-key history set]",
		"gitsync/apps":         "[apps db addon-sets-key history set]",
		"usage":                "[]",
		"pool/eu":              "ProxyPool a/eu and ProxyPool b/eu both match",
		"pool/us":              "no such ProxyPool; it has [a/eu, b/eu]",
		"pool/":                "no such ProxyPool",
		"proxy/eu-1":           "select pool/a/eu",
		"deployment/db":        "with the kind pool, proxy",
	} {
		f, err := savedInstallation(t, selectors)
		var names []string
		for _, o := range f.Objects {
			names = append(names, o.GetName())
		}
		if got := fmt.Sprint(names, err); err == nil && got != want+" <nil>" || !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", selectors, got, want)
		}
	}
}

func TestPlanAfterTheInstallationChanged(t *testing.T) {
	f := fmt.Sprintf
	sameSync, changedAddon := f(savedGitSync, "commit: c1"), f(savedAddon, "new", "this")
	pool := []string{f(savedPool, "a"), savedMember}
	const failing = `commit: c2, conditions: [{type: Ready, status: "False", reason: FetchFailed, message: timeout}]`
	for name, tc := range map[string]struct {
		only                string
		live                []string
		unfinished, foreign bool
		want                string
		refused             bool
		cooldowns           int
	}{
		"an Addon that changed after a restore":  {live: []string{changedAddon}, want: "Addon db differs from the backup in spec.values", refused: true},
		"an Addon that changed during a restore": {live: append(pool, changedAddon), unfinished: true, want: "start    cooldowns", cooldowns: 1},
		"bans that may have been cleared":        {live: pool, want: "skip     the saved cooldowns of 1 proxy"},
		"bans on request":                        {only: "cooldowns", live: pool, want: "create   no objects", cooldowns: 1},
		"a pool beside a changed Addon":          {only: "pool/a/eu", live: []string{changedAddon}, want: "create   2 Secrets, 1 Proxy, 1 ProxyPool"},
		"a pool of another installation":         {only: "pool/a/eu", foreign: true, want: "start    cooldowns", cooldowns: 1},
		"a pool whose list was rotated":          {only: "pool/a/eu", live: []string{f(savedSecret, "a", "list", "", "new")}, want: "a/list differs from the backup in data.v, and is retained"},
		"a selected Secret that differs":         {only: "secret/list", live: []string{f(savedSecret, "a", "list", "", "new")}, want: "a/list differs", refused: true},
		"an Addon that git still has":            {only: "addon/db", live: []string{sameSync}, want: "1 Addon"},
		"an Addon that git has removed":          {live: []string{f(savedGitSync, "commit: c2")}, want: "revert the commit that deleted addons/db.yaml", refused: true},
		"an Addon whose removal was approved":    {only: "addon/db", live: []string{f(savedGitSync, "commit: c1, removed: [db]")}, want: "would be removed again", refused: true},
		"an Addon while git is down":             {only: "addon/db", live: []string{f(savedGitSync, failing)}, want: "removes Addon db again if git no longer has"},
		"a GitSync":                              {only: "gitsync/apps", want: "since commit c1 is changed or removed again"},
	} {
		saved, err := savedInstallation(t, tc.only)
		if err != nil {
			t.Fatal(err)
		}
		p := &plan{file: saved, liveID: "own", foreign: tc.foreign, live: map[id]*object{}}
		if tc.unfinished {
			p.takeover = kube.Takeover{ClusterID: "own"}
		}
		live := parse(t, tc.live...)
		for _, o := range live {
			p.live[idOf(o)] = o
		}
		p.addOwn(slices.DeleteFunc(live, func(o *object) bool { return o.GroupVersionKind() == kindSecret }))
		p.compare()
		p.checkGit()
		got := fmt.Sprintln(p, p.warnings, p.conflictError())
		if !strings.Contains(got, tc.want) || (p.conflictError() != nil) != tc.refused || len(p.cooldowns()) != tc.cooldowns {
			t.Errorf("%s:\n%swant %+v", name, got, tc)
		}
	}
}
