//go:build soak

package e2e

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// reviewedChart has conditions on APIs and on the revision, hooks, immutable fields, and a lookup.
const reviewedChart = `{{- $name := .Release.Name }}
{apiVersion: v1, kind: ConfigMap, metadata: {name: {{ $name }}}, data: {word: {{ .Values.word }}, memory: {{ .Values.memory | default "1Gi" }}}}
{{- if and .Values.ingress (.Capabilities.APIVersions.Has "networking.k8s.io/v1/Ingress") }}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: {{ $name }}}, spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}}
{{- end }}
{{- if and .Values.route (.Capabilities.APIVersions.Has "gateway.networking.k8s.io/v1") }}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: {{ $name }}}}
{{- else if and .Values.route (semverCompare "<1.99" .Capabilities.KubeVersion.Version) (.Capabilities.APIVersions.Has "policy/v1/PodDisruptionBudget") }}
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: {{ $name }}}}
{{- end }}
{{- if and .Values.seed .Release.IsInstall }}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: {{ $name }}-seed}}
{{- end }}
{{- with .Values.selector }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ $name }}}
spec:
  replicas: 0
  selector: {matchLabels: {app: {{ . }}}}
  template: {metadata: {labels: {app: {{ . }}}}, spec: {containers: [{name: a, image: example.com/a}]}}
{{- end }}
{{- with .Values.frozen }}
---
{apiVersion: v1, kind: Secret, metadata: {name: {{ $name }}}, immutable: true, stringData: {key: {{ . }}}}
{{- end }}
{{- with .Values.role }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: {{ $name }}, annotations: {helm.sh/resource-policy: keep}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ . }}}
{{- end }}
{{- with .Values.hook }}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: {{ $name }}-hook, annotations: {helm.sh/hook: "{{ . }}"}}}
{{- end }}
{{- if .Values.peek }}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: {{ $name }}-peek}, data: {{ (lookup "v1" "Secret" "fairlead-system" "gitea").data | toJson }}}
{{- end }}
`

// reviewStack is a protected stack whose repository the test can also push to.
type reviewStack struct {
	protectedStack

	repo             *testutil.GitRepo
	token, readToken string
}

func newReviewStack(t *testing.T, definitions map[string]string) reviewStack {
	address, token, readToken := startGiteaWithReader(t)
	s := reviewStack{protectedStack: protectedStack{stack: newStack(t), gitea: "http://ops:" + token + "@" + address}, token: token, readToken: readToken}

	s.host("POST", "/user/repos", `{"name": "gitops", "private": true, "auto_init": true, "default_branch": "main"}`)
	s.repo = testutil.CloneGitRepo(t, s.gitea+"/ops/gitops.git")
	s.repo.Push("Add a chart", map[string]string{"web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}", "web/templates/all.yaml": reviewedChart})
	s.repo.Push("Add definitions", definitions)

	s.flags = append(s.flags, "--cluster-name=production")
	s.start()
	s.createObject("{apiVersion: v1, kind: Secret, metadata: {name: gitea, namespace: fairlead-system}, stringData: {token: %q}}", token)
	s.createObject(`{apiVersion: rendimiento.ai/v1alpha1, kind: GitSync, metadata: {name: gitea},
  spec: {repo: "http://%s/ops/gitops.git", interval: 3s, requirePullRequest: true, credentialsSecretRef: {name: gitea}}}`, address)

	return s
}

func TestSoakReviewerCanTrustAPullRequest(t *testing.T) {
	t.Parallel()

	const shop = "name: shop\nnamespace: default\ngit: {path: web}\nprune: true\nvalues:\n  memory: 2Gi\n  word: one\n  ingress: true\n"

	with := func(changes ...string) string { return strings.NewReplacer(changes...).Replace(shop) }
	s := newReviewStack(t, map[string]string{"addons/shop.yaml": shop})
	s.awaitRevision("shop", 1)
	s.b = newBrowser(t)
	s.b.open(s.loginLink(), "main@")

	// The description uses the cluster's APIs, and follows the branch.
	s.propose("shop", with("ingress: true", "ingress: false"), "/pulls/1")
	s.awaitDescription(1, "delete  Ingress.networking.k8s.io default/shop", "cluster: production")
	s.host("PATCH", protectedRepo+"/pulls/1", fmt.Sprintf(`{"title": "WIP: no Ingress", "body": %q}`, s.pull(1).Body+"\nAsk the shop team."))

	tip := s.repo.Push("Raise the memory", map[string]string{"addons/shop.yaml": with("2Gi", "4Gi")})
	s.awaitRevision("shop", 2)

	if body := s.awaitDescription(1, "delete  Ingress.networking.k8s.io default/shop", tip, "Ask the shop team."); strings.Contains(body, "2Gi") {
		t.Errorf("the description shows a change of the memory:\n%s", body)
	}

	// Another action, and another person's edit, get pull requests of their own.
	s.exits(3, "/pulls/2", "uninstall", "shop", "--yes")
	s.actAs("bob", func() {
		s.propose("shop", with("2Gi", "4Gi", "one", "two"), "also open: operator proposes to update shop")
	})
	s.actAs("eve", func() { s.propose("shop", with("2Gi", "4Gi", "one", "three"), "/pulls/4") })
	s.exits(3, "/pulls/5", "install", "new", "--git-sync=gitea", "-f", s.definitionFile("new", "one"))

	if got := s.pull(1).Title; got != "WIP: no Ingress" {
		t.Errorf("title = %q, want the reviewer's", got)
	}

	s.shows("/pulls/5", "addon", "list")
	s.shows("proposes to install new", "status")
	s.b.open(s.http+"/addons", "bob proposes to update shop", "proposes to install new")
	s.b.checkLayout("proposals")
	s.b.open(s.http+"/git", "proposes to uninstall shop", "proposes to install new")
	s.b.open(s.http+"/addons/shop/edit", "text of an open proposal", "/pulls/1")
	s.b.checkLayout("draft")

	// After a squash under another title, the history names the person, and the other edit of that line conflicts.
	s.host("POST", protectedRepo+"/pulls/3/merge", `{"Do": "squash", "MergeTitleField": "Change a word"}`)
	s.awaitRevision("shop", 3)

	for _, command := range []string{"history", "revisions"} {
		s.shows(s.pull(3).URL, "addon", command, "shop")
		s.shows("bob", "addon", command, "shop")
	}

	s.awaitDescription(4, "conflicts with main in addons/shop.yaml")
	s.shows("merge conflict in addons/shop.yaml", "addon", "list")
	s.actAs("eve", func() {
		s.propose("shop", with("2Gi", "4Gi", "one", "four"), "warning: it has a merge conflict in addons/shop.yaml")
	})
	s.b.open(s.http+"/addons/shop", "merge conflict in addons/shop.yaml", "Change a word · bob · pull request")
	s.b.checkLayout("conflict")

	s.checkSecretsStayHidden()

	// The console reports the refusal of a read-only token, and nothing is pushed.
	branches := s.repo.Git("ls-remote", "--heads")
	s.kubectl("-n", "fairlead-system", "patch", "secret", "gitea", "-p", fmt.Sprintf(`{"stringData": {"token": %q}}`, s.readToken))
	s.exits(1, "no write access", "install", "denied", "--git-sync=gitea", "-f", s.definitionFile("denied", "one"))
	s.editWord("one", "typed", "no write access")

	if got := s.repo.Git("ls-remote", "--heads"); got != branches {
		t.Errorf("a read-only token changed the branches from\n%s\nto\n%s", branches, got)
	}
}

func (s reviewStack) checkSecretsStayHidden() {
	s.host("POST", "/user/repos", `{"name": "private", "private": true, "auto_init": true, "default_branch": "main"}`)
	testutil.CloneGitRepo(s.t, s.gitea+"/ops/private.git").Push("Add a manifest", map[string]string{"a/a.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: canary}}"})
	private := strings.Replace(s.gitea, "ops:"+s.token+"@", "", 1) + "/ops/private.git"

	for want, source := range map[string]string{
		"looks up Secret fairlead-system/gitea":  "git: {path: web}\nvalues: {word: a, peek: true}\n",
		"Secret gitea is not sent to " + private: fmt.Sprintf("git: {repo: %q, path: a, credentialsSecretRef: {name: gitea}}\n", private),
	} {
		s.propose("new", "name: new\nnamespace: default\n"+source, "added to your earlier proposal")

		encoded := s.kubectl("-n", "fairlead-system", "get", "secret", "gitea", "-o", "jsonpath={.data.token}")
		if body := s.awaitDescription(5, want); strings.Contains(body, s.token) || strings.Contains(body, encoded) || strings.Contains(body, "canary") {
			s.t.Errorf("the description reveals the Secret or the private repository:\n%s", body)
		}
	}
}

func TestSoakDescriptionsMatchThePlans(t *testing.T) {
	t.Parallel()

	const seeds = 30

	installs := map[string]string{}
	upgrades := map[string]string{}
	edits := make([]string, seeds)

	for seed := range seeds {
		random := rand.New(rand.NewPCG(uint64(seed), 0)) // #nosec G404 G115 -- a fixed seed
		values := drawValues(random, nil)
		file := fmt.Sprintf("addons/seed-%d.yaml", seed)
		installs[file] = seededDefinition(seed, values, "")

		// A third of the releases have been upgraded before.
		if seed%3 == 0 {
			values["word"] = "upgraded"
			upgrades[file] = seededDefinition(seed, values, "")
		}

		policy := []string{"Never", "OnApproval"}[random.IntN(2)]
		edits[seed] = seededDefinition(seed, drawValues(random, values), "manualSync: true\nreplacePolicy: "+policy+"\n")
	}

	s := newReviewStack(t, installs)
	for seed := range seeds {
		s.awaitRevision(fmt.Sprint("seed-", seed), 1)
	}

	s.repo.Push("Upgrade", upgrades)

	seen := map[string]bool{}

	for seed, edit := range edits {
		name := fmt.Sprint("seed-", seed)
		if seed%3 == 0 {
			s.awaitRevision(name, 2)
		}

		s.propose(name, edit, "/pulls/")
		body := s.pull(seed + 1).Body
		s.host("POST", fmt.Sprint(protectedRepo, "/pulls/", seed+1, "/merge"), `{"Do": "squash"}`)

		described := describedAction.FindAllString(body, -1)
		for i, line := range described {
			described[i] = strings.Join(strings.Fields(line), " ")
			seen[strings.Fields(line)[0]] = true
		}

		slices.Sort(described)

		// A plan also repeats the objects that earlier syncs have retained, on which the merge has no effect.
		planned := slices.DeleteFunc(s.plannedActions(name), func(action string) bool {
			return seed%3 == 0 && action == "retain ConfigMap default/"+name+"-seed"
		})

		// A sync that writes nothing has no plan to list the retained objects.
		if planned == nil && !slices.ContainsFunc(described, func(action string) bool { return !strings.HasPrefix(action, "retain") }) {
			described = nil
		}

		if diff := cmp.Diff(planned, described); diff != "" || strings.Contains(body, "Not shown") {
			t.Errorf("seed %d (-plan +description):\n%s\n%s", seed, diff, body)
		}
	}

	if len(seen) != 7 {
		t.Errorf("the edits have only the actions %v", seen)
	}
}

var describedAction = regexp.MustCompile(`(?m)^(create|update|delete|retain|replace|refuse|hook) +\S+ [^\s:]+`)

// drawValues returns values for reviewedChart. About half of them are as in `from`, if that is set.
func drawValues(random *rand.Rand, from map[string]string) map[string]string {
	values := map[string]string{}

	for _, c := range [][]string{
		{"word", "a", "b"}, {"ingress", "", "on"}, {"route", "", "on"}, {"seed", "", "on"}, {"selector", "", "a", "b"}, {"frozen", "", "a", "b"},
		{"role", "", "a", "b"}, {"hook", "", "pre-install", "pre-upgrade", "post-install,post-upgrade", "pre-delete"},
	} {
		values[c[0]] = c[1+random.IntN(len(c)-1)]
		if from != nil && random.IntN(2) == 0 {
			values[c[0]] = from[c[0]]
		}
	}

	return values
}

func seededDefinition(seed int, values map[string]string, more string) string {
	encoded, _ := json.Marshal(values)
	return fmt.Sprintf("name: seed-%d\nnamespace: default\ngit: {path: web}\nprune: %t\nvalues: %s\n%s", seed, seed%5 != 0, encoded, more)
}

// plannedActions waits for the plan of a merged edit, and returns its entries as a description words them.
func (s reviewStack) plannedActions(name string) (actions []string) {
	var plan client.Plan

	eventually.Within(s.t, name+" has a plan for the merge", time.Minute, func() bool {
		var a client.AddonDetails

		s.call("GET", "/v1/addons/"+name, "", &a)

		return strings.Contains(string(a.Spec), "manualSync") && a.ObservedGeneration == a.Generation && a.Phase != "Pending"
	})
	s.call("GET", "/v1/addons/"+name+"/plan", "", &plan)

	add := func(action string, o client.Object) {
		actions = append(actions, action+" "+strings.TrimSuffix(o.Kind+"."+o.Group, ".")+" "+strings.TrimPrefix(o.Namespace+"/"+o.Name, "/"))
	}

	for _, item := range plan.Items {
		switch {
		case item.Blocked != "":
			add("refuse", item.Object)
		case item.Action != "unchanged":
			add(strings.NewReplacer("prune", "delete", "keep", "retain").Replace(item.Action), item.Object)
		}
	}

	for _, h := range plan.Hooks {
		add("hook", h.Object)
	}

	slices.Sort(actions)

	return actions
}

func (s reviewStack) awaitRevision(name string, revision int) {
	s.t.Helper()
	eventually.Sees(s.t, fmt.Sprint(name, " runs revision ", revision), 2*time.Minute, func() (bool, string) {
		var a client.AddonDetails

		s.call("GET", "/v1/addons/"+name, "", &a)

		return a.Phase == "Synced" && len(a.Releases) == revision, a.Message
	})
}

func (s reviewStack) propose(name, definition, want string) {
	s.t.Helper()

	file := filepath.Join(s.t.TempDir(), "definition.yaml")
	if err := os.WriteFile(file, []byte(definition), 0o600); err != nil {
		s.t.Fatal(err)
	}

	s.exits(3, want, "edit", name, "-f", file)
}

// actAs runs commands with a person's own token, which it creates on first use.
func (s reviewStack) actAs(person string, commands func()) {
	file := filepath.Join(s.dir, person+".token")
	if _, err := os.Stat(file); err != nil {
		if err := os.WriteFile(file, []byte(s.configure("", "token create "+person+" --scope operator", true, "")), 0o600); err != nil {
			s.t.Fatal(err)
		}
	}

	defer func(env []string) { s.env = env }(s.env)

	s.env = append(slices.Clone(s.env), "FAIRLEAD_TOKEN_FILE="+file)

	commands()
}

// shows waits until a command prints a text.
func (s reviewStack) shows(want string, args ...string) {
	s.t.Helper()
	eventually.Sees(s.t, fmt.Sprint(args, " prints ", want), time.Minute, func() (bool, string) {
		out, _ := s.tryFairlead(args...)
		return strings.Contains(out, want), out
	})
}

func (s reviewStack) awaitDescription(number int, parts ...string) (body string) {
	s.t.Helper()
	eventually.Sees(s.t, fmt.Sprint("pull request ", number, " has ", parts), time.Minute, func() (bool, string) {
		body = s.pull(number).Body
		return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(body, part) }), body
	})
	s.t.Log(body)

	return body
}

func (s reviewStack) pull(number int) (pr pullRequest) {
	if err := json.Unmarshal(s.host("GET", fmt.Sprint(protectedRepo, "/pulls/", number), ""), &pr); err != nil {
		s.t.Fatal(err)
	}

	return pr
}
