//go:build soak

package addons_test

import (
	"strings"
	"testing"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
)

// TestSoakCompatFollowAcrossVersions upgrades one of two clusters during a hold. Production must then read the report
// of a staging cluster that is newer, or older, than itself.
func TestSoakCompatFollowAcrossVersions(t *testing.T) {
	for _, release := range []string{"9be99fe7"} {
		for _, upgraded := range []string{"staging", "production"} {
			t.Run(release+"/"+upgraded, func(t *testing.T) { checkFollowAcrossVersions(t, release, upgraded) })
		}
	}
}

func checkFollowAcrossVersions(t *testing.T, release, upgraded string) {
	released := localtest.Program(t, "fairlead-"+release)
	p := connect(t, newStage(t, released, "24h"), newStage(t, released, "24h"), 2*time.Second, time.Second)
	p.define("shop", "60s", "staging", "production")
	p.setTag("shop", "one")
	p.commit()
	p.production.awaitTag("shop", "one")
	p.setTag("shop", failTag)
	p.commit()
	p.production.awaitHold("shop", "has rolled back")

	map[string]*stage{"staging": p.staging, "production": p.production}[upgraded].upgrade()

	// The hold's message names the new commit only after production has read a report from the upgraded pair.
	p.setTag("shop", failTag+"-again")
	p.commit()
	commit, err := p.staging.command("git", "-C", p.repo, "rev-parse", "HEAD").Output()
	p.staging.must(err)
	p.production.awaitAddon("shop", "the new commit is held after staging's rollback", func(s *addons.AddonStatus) bool {
		return s.Hold != nil && strings.Contains(s.Hold.Message, "has rolled back") && strings.Contains(s.Hold.Message, string(commit[:7]))
	})
	p.setTag("shop", "two")
	p.commit()
	p.production.awaitTag("shop", "two")
	p.checkSoaked("shop")
}

// upgrade stops all components, and then starts them with the current binary.
func (s *stage) upgrade() {
	for component := range s.arguments {
		s.kill(component)
	}
	s.binary = localtest.Fairlead(s)
	for component := range s.arguments {
		s.launch(component)
	}
}
