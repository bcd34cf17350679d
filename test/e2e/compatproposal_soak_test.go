//go:build soak

package e2e

import (
	"net/http"
	"strings"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/compat"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// beginProposal leaves an edit in an open pull request in Gitea. finish checks that the upgraded API finds the pull
// request, and adds the next edit to it. Releases before 0.8.0 opened none, and 0.9.0 began to store the author.
func (s *stack) beginProposal(release compat.Release) (finish func()) {
	const name = "proposed"

	if !release.AtLeast(compat.V080) {
		return func() {}
	}

	address, token := startGitea(s.t)
	p := protectedStack{stack: s, gitea: "http://ops:" + token + "@" + address}
	p.host("POST", "/user/repos", `{"name": "gitops", "private": true, "auto_init": true, "default_branch": "main"}`)
	testutil.CloneGitRepo(s.t, p.gitea+"/ops/gitops.git").Push("Add a chart", map[string]string{
		"addons/proposed.yaml":  "name: proposed\nnamespace: default\ngit: {path: web}\nvalues: {word: one}\n",
		"web/Chart.yaml":        "{apiVersion: v2, name: web, version: 1.0.0}",
		"web/templates/cm.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {{.Release.Name}}\ndata:\n  word: {{.Values.word}}\n",
	})
	p.host("POST", protectedRepo+"/branch_protections", `{"rule_name": "main", "enable_push": false}`)

	s.createObject("{apiVersion: v1, kind: Secret, metadata: {name: gitea, namespace: fairlead-system}, stringData: {token: %q}}", token)
	s.createObject(`{apiVersion: rendimiento.ai/v1alpha1, kind: GitSync, metadata: {name: gitea},
  spec: {repo: "http://%s/ops/gitops.git", interval: 3s, credentialsSecretRef: {name: gitea}}}`, address)
	p.awaitWord(name, "one")

	s.configure("", "addon edit "+name+" -f "+p.definitionFile(name, "draft"), false, "/pulls/")
	opened := p.onlyPullRequest()

	var before client.Proposal

	eventually.Until(s.t, "the release links "+opened.URL, func() bool {
		s.call(http.MethodGet, "/v1/addons/"+name+"/proposal", "", &before)

		return before.URL == opened.URL
	})

	return func() {
		var proposal client.Proposal

		eventually.Until(s.t, "the API links "+opened.URL, func() bool {
			s.call(http.MethodGet, "/v1/addons/"+name+"/proposal", "", &proposal)

			return proposal.URL == opened.URL
		})

		retainsAuthor := proposal.Author != "" && proposal.Author == before.Author
		if release.AtLeast(compat.V090) && !retainsAuthor {
			s.t.Errorf("proposal = %+v, want the author of %+v", proposal, before)
		}

		if code, draft := s.request(http.MethodGet, "/v1/addons/"+name+"/draft", ""); !strings.Contains(string(draft), "word: draft") {
			s.t.Errorf("draft = %d %s, want the text that the release proposed", code, draft)
		}

		p.awaitWord(name, "one")

		p.exits(3, opened.URL, "edit", name, "-f", p.definitionFile(name, "two"))
		p.merge("merge", "+  word: two")
		p.awaitWord(name, "two")
	}
}
