package giturl

import "testing"

func TestCommitPages(t *testing.T) {
	for repo, want := range map[string]string{
		"https://github.com/acme/infra.git":           "https://github.com/acme/infra/commit/abc",
		"ssh://git@ssh.github.com:443/acme/infra.git": "https://github.com/acme/infra/commit/abc",
		"git@gitlab.com:acme/team/infra.git":          "https://gitlab.com/acme/team/infra/-/commit/abc",
		"http://user:secret@gitea:3000/git/a/b/":      "http://gitea:3000/git/a/b/commit/abc",
		"https://ana@bitbucket.org/acme/infra.git":    "https://bitbucket.org/acme/infra/commits/abc",
		"git@ssh.dev.azure.com:v3/acme/ops/infra":     "https://dev.azure.com/acme/ops/_git/infra/commit/abc",
		"/srv/infra": "",
		"":           "",
	} {
		if got := CommitPage(repo, "abc"); got != want {
			t.Errorf("CommitPage(%q) = %q, want %q", repo, got, want)
		}
	}
}
