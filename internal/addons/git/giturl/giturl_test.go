package giturl_test

import (
	"strings"
	"testing"

	"example.com/fairlead/internal/addons/git/giturl"
)

func TestEveryFormOfARepositoryHasOneIdentity(t *testing.T) {
	for want, forms := range map[string][]string{
		"github.com/owner/name": {
			"Owner/name", "https://github.com/owner/name.git/", "https://user:token@GitHub.com:443/owner/name", "git@github.com:owner/name.git", "ssh://git@github.com:22/owner/name",
		},
		"dev.azure.com/org/project/_git/name": {"https://org@dev.azure.com/org/project/_git/name", "git@ssh.dev.azure.com:v3/org/project/name"},
		"git.example:3000/a":                  {"http://git.example:3000/a.git"},
		"/srv/a.git":                          {"/srv/a.git/", "file:///srv/a.git"},
	} {
		for _, form := range forms {
			if got := giturl.Identity(form); got != want {
				t.Errorf("Identity(%q) = %q, want %q", form, got, want)
			}
		}
	}
}

func TestOnlyAnAccountNameIsDroppedFromAURL(t *testing.T) {
	for repo, dropped := range map[string]bool{
		"https://org@dev.azure.com/org/project/_git/name":                          true,
		"https://me@org.visualstudio.com/_git/name":                                true,
		"https://me@bitbucket.org/team/name.git":                                   true,
		"https://org:token@dev.azure.com/org/project/_git/name":                    false,
		"https://" + strings.Repeat("t", 52) + "@dev.azure.com/org/project/_git/n": false,
		"https://token@github.com/owner/name":                                      false,
	} {
		if at, err := giturl.Parse(repo); err != nil || (at.URL.User == nil) != dropped {
			t.Errorf("Parse(%q) = %v, %v; want dropped = %t", repo, at.URL, err, dropped)
		}
	}
}
