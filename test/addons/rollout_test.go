//go:build verify

package addons_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestStagedRollout takes one add-on through two clusters. Each step starts from the state that the previous left.
func TestStagedRollout(t *testing.T) {
	t.Parallel()

	p := newPipeline(t, 2*time.Second, time.Second, "24h")
	p.define("shop", "60s", "staging", "production")
	p.define("solo", "60s", "production")
	p.setTag("shop", "one")
	p.setTag("solo", "one")
	p.commit()
	p.production.awaitTag("shop", "one")
	p.wantHistory(p.production.awaitTag("solo", "one"), "staging does not define solo")

	p.holdsBadCommits()
	p.checkSoaked("shop")
	p.approvesHotfix()
	p.recordsOutage()
	p.waitsForUnreachableStaging()
	p.waitsForWindow()
	p.freezes()
}

func (p *pipeline) wantHistory(a *addons.Addon, text string) {
	p.Helper()
	if !slices.ContainsFunc(a.Status.History, func(e addons.HistoryEntry) bool { return strings.Contains(e.Message, text) }) {
		p.Errorf("the history of %s lacks %q: %v", a.Name, text, a.Status.History)
	}
}

func (p *pipeline) holdsBadCommits() {
	p.setTag("shop", failTag)
	p.commit()
	p.production.awaitHold("shop", "has rolled back")

	// The applied release is healed during the hold.
	p.production.deleteDeployment("shop")
	eventually.Within(p, "the Deployment is restored", timeout, func() bool { return p.production.tag("shop") == "one" })

	p.define("shop", "2s", "staging")
	p.setTag("shop", crashTag)
	p.commit()
	p.staging.awaitAddon("shop", "the crash is rolled back", func(s *addons.AddonStatus) bool {
		return s.Rollback != nil && s.Sync == nil && strings.Contains(s.Rollback.Reason, "not healthy")
	})
	p.production.awaitHold("shop", "has rolled back")

	p.define("shop", "60s", "staging")
	p.setTag("shop", "two")
	p.commit()
	p.staging.awaitTag("shop", "two")
	p.production.awaitTag("shop", "two")
}

// approvesHotfix fixes an upgrade that is failing in production, with a commit that staging has not accepted.
func (p *pipeline) approvesHotfix() {
	// Staging's install would not cover an upgrade.
	p.define("solo", "30m", "staging", "production")
	p.commit()
	p.staging.awaitTag("solo", "one")

	p.setTag("solo", "two")
	p.production.setBroken("solo", true)
	p.commit()
	p.production.awaitAddon("solo", "the upgrade waits for health", func(s *addons.AddonStatus) bool { return s.Sync != nil && s.Sync.HealthyBy != nil })

	p.staging.fairlead("addon", "suspend", "solo", "--local")
	p.setTag("solo", "hotfix")
	p.commit()
	p.production.awaitAddon("solo", "the fix is offered", func(s *addons.AddonStatus) bool { return s.Sync != nil && s.Plan.Hash != s.Sync.PlanHash })

	if diff := p.production.fairlead("addon", "diff", "solo"); !strings.Contains(diff, ":hotfix") {
		p.Errorf("the diff lacks the fix:\n%s", diff)
	}

	p.production.fairlead("addon", "sync", "solo")
	eventually.Within(p, "the fix is applied", timeout, func() bool { return p.production.tag("solo") == "hotfix" })
	p.production.setBroken("solo", false)
	p.production.awaitTag("solo", "hotfix")
}

// recordsOutage reads staging's objects, as a follower does at the end of a soak. No sweep runs in this test.
func (p *pipeline) recordsOutage() {
	p.staging.setBroken("shop", true)
	eventually.Within(p, "staging's soak ends", timeout, func() bool {
		_, _ = p.staging.tryFairlead("addon", "objects", "shop") // it may fail for an unhealthy add-on
		return p.staging.awaitAddon("shop", "idle", isIdle).Status.CurrentRelease().HealthySince == nil
	})
	p.staging.setBroken("shop", false)
	p.staging.awaitTag("shop", "two")
}

func isIdle(s *addons.AddonStatus) bool { return s.Sync == nil }

func (p *pipeline) waitsForUnreachableStaging() {
	p.staging.kill("api")
	p.setTag("shop", "three")
	p.commit()
	held := p.production.awaitHold("shop", "staging is unreachable")
	if list := p.production.fairlead("addon", "list"); !strings.Contains(list, "Follow") {
		p.Errorf("the list does not show the hold:\n%s", list)
	}
	p.production.fairlead("addon", "sync", "shop", "--plan", held.Status.Plan.Hash)
	p.production.awaitTag("shop", "three")
	if timeline := p.production.fairlead("activity", "shop"); !strings.Contains(timeline, "olga overrode the hold") {
		p.Errorf("the timeline does not name the approver:\n%s", timeline)
	}
}

// waitsForWindow also shows that an approval overrides the followed cluster, but not the window.
func (p *pipeline) waitsForWindow() {
	p.production.patchGitSync(`{"windows":[{"cron":"0 0 1 %d *","duration":"1h"}]}`, time.Now().AddDate(0, 6, 0).Month())
	p.setTag("shop", "four")
	p.commit()
	plan := p.production.awaitHold("shop", "staging is unreachable").Status.Plan.Hash
	p.production.fairlead("addon", "sync", "shop", "--plan", plan)
	if hold := p.production.awaitHold("shop", "the next window opens").Status.Hold; hold.Until == nil || p.production.tag("shop") != "three" {
		p.Errorf("outside the window, the hold is %+v and the tag is %s; want an end, and three", hold, p.production.tag("shop"))
	}
	p.production.patchGitSync(`{"windows":[{"cron":"* * * * *","duration":"1h"}]}`)
	p.production.awaitTag("shop", "four")
	p.production.patchGitSync(`{"follow":null,"soak":null}`)
}

func (p *pipeline) freezes() {
	s := p.production
	s.fairlead("freeze", "--reason", "incident 7")
	p.setTag("shop", "five")
	p.define("new", "60s", "production")
	p.setTag("new", "one")
	s.must(os.Remove(filepath.Join(p.repo, "production/solo.yaml")))
	s.run("git", "-C", p.repo, "add", "-A")
	s.run("git", "-C", p.repo, "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "test\n\nFairlead-Uninstall: solo")
	for _, name := range []string{"shop", "new", "solo"} {
		s.awaitHold(name, "frozen by olga: incident 7")
	}
	s.deleteDeployment("shop")
	s.awaitAddon("shop", "the drift is planned", func(st *addons.AddonStatus) bool { return st.Plan != nil && st.Plan.Create == 1 })

	if got := []string{s.tag("shop"), s.tag("new"), s.tag("solo")}; !slices.Equal(got, []string{"", "", "hotfix"}) {
		p.Errorf("during the freeze, the tags of shop, new and solo are %q; want only solo's", got)
	}

	s.fairlead("addon", "rollback", "shop", "--to-revision", "1", "--yes")
	if got := s.tag("shop"); got != "one" {
		p.Errorf("after a rollback during the freeze, the tag is %q, want one", got)
	}

	s.fairlead("unfreeze")
	s.awaitTag("new", "one")
	eventually.Within(p, "solo is uninstalled", timeout, func() bool { return s.tag("solo") == "" })
	if timeline := s.fairlead("activity", "--action", "freeze"); strings.Count(timeline, "olga") != 2 {
		p.Errorf("the timeline lacks the start or end of the freeze:\n%s", timeline)
	}
}

func (s *stage) deleteDeployment(name string) {
	s.must(s.client.Delete(s.Context(), &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}}))
}

func (s *stage) patchGitSync(spec string, args ...any) {
	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":`+spec+`}`, args...))
	s.must(s.client.Patch(s.Context(), &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "main"}}, patch))
}
