//go:build soak

package addons_test

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const caseSoak = 10 * time.Second

// TestSoakPromotionCasesTimed runs, on two real clusters, the ways in which 0.6.0 misjudged a change.
func TestSoakPromotionCasesTimed(t *testing.T) {
	parallelUnlessLong(t)

	type scenario struct {
		input string
		run   func(promotedCase)
	}

	p := newPipeline(t, time.Second, time.Minute, "24h")
	together(t, map[string]scenario{
		"override":      {"staging-override-hides-rejection", promotedCase.override},
		"repeated-line": {"repeated-line-skips-staging", promotedCase.repeatedLine},
		"trial":         {"staging-override-hides-rejection", promotedCase.trial},
		"urgent-fix":    {"staging-override-hides-rejection", promotedCase.urgentFix},
	}, func(t *testing.T, name string, c scenario) { c.run(p.install(t, name, readCase(t, c.input, name))) })
}

func (c promotedCase) repeatedLine() {
	c.replace("app/conf.yaml", `workers: "2"`, `workers: "4"`)
	c.production.awaitHold(c.name, "is soaking")
	c.awaitData("workers", "4")

	c.replace("app/conf.yaml", "[ldap]\n    enabled = false", "[ldap]\n    enabled = true")
	c.awaitCause(addons.HoldRejected, "ConfigMap/conf data.ini")

	if ini := c.data()["ini"]; !strings.HasSuffix(ini, "enabled = false\n") {
		c.Errorf("production's ini = %q, want LDAP off", ini)
	}
}

func (c promotedCase) override() {
	bad := c.replace("values/common.yaml", "port: 5432", "port: 9")
	c.awaitCause(addons.HoldRejected, bad, "data.backend", "is not healthy")

	c.replace("values/staging.yaml", "host:", "port: 5432\nhost:")
	c.awaitCause(addons.HoldRejected, bad, "failed in staging")

	c.replace("values/common.yaml", "workers: 2", "workers: 4")
	c.outlastSoak()
	c.awaitCause(addons.HoldStalled, bad, "data.backend")
	c.awaitData("backend", "db.production.example:5432")

	c.replace("values/common.yaml", "port: 9", "port: 5432")
	c.awaitData("workers", "4")
}

func (c promotedCase) trial() {
	c.replace("values/staging.yaml", "host:", "workers: 4\nhost:")
	c.outlastSoak()
	c.replace("values/staging.yaml", "workers: 4\n", "")
	c.outlastSoak()

	c.replace("values/production.yaml", "host:", "workers: 4\nhost:")
	c.awaitCause(addons.HoldStalled, "waiting for approval", "data.workers")

	c.replace("values/common.yaml", "port: 5432", "port: 5433")
	c.outlastSoak()
	c.awaitCause(addons.HoldStalled, "waiting for approval", "data.workers")

	status, _ := c.production.tryFairlead("status") // it fails while something needs attention
	c.wantText(status, "fairlead addon sync "+c.name)

	c.production.fairlead("addon", "sync", c.name)
	c.awaitData("workers", "4")
}

func (c promotedCase) urgentFix() {
	c.replace("staging/shop.yaml", "git:", "remediation: {rollback: true, timeout: 10s}\ngit:")
	bad := c.replace("values/common.yaml", "port: 5432", "port: 9")
	c.awaitCause(addons.HoldRejected, "has rolled back")

	urgent := c.replace("values/production.yaml", "host:", "workers: 6\nhost:")
	c.awaitCommit(urgent)
	c.awaitCause(addons.HoldRejected, bad, "data.backend", "has rolled back")
	c.wantText(c.production.fairlead("addon", "diff", c.name), "includes a rejected change")

	// This is what the guide says to do.
	c.replace("values/common.yaml", "port: 9", "port: 5432")
	c.awaitCause(addons.HoldStalled, "waiting for approval", "data.workers")
	c.production.fairlead("addon", "sync", c.name)
	c.awaitData("workers", "6")
	c.awaitData("backend", "db.production.example:5432")

	// A script must name the plan, and is then warned.
	c.replace("values/common.yaml", "port: 5432", "port: 9")
	c.awaitCause(addons.HoldRejected, "has rolled back")

	refusal, _ := c.production.tryFairlead("addon", "sync", c.name)
	plan := c.production.awaitHold(c.name, "has rolled back").Status.Plan.Hash
	c.wantText(refusal, "fairlead addon sync "+c.name+" --plan "+plan)
	c.wantText(c.production.fairlead("addon", "sync", c.name, "--plan", plan), "warning: this plan includes a rejected change", "data.backend")
	c.awaitData("backend", "db.production.example:9")
}

// promotedCase is one add-on with its own repository and GitSyncs in a pipeline.
type promotedCase struct {
	*pipeline

	name  string
	git   *testutil.GitRepo
	files map[string]string
}

// readCase returns the files of a case, with the given name for its add-on and namespace. A case with one folder of
// definitions gets a copy for each cluster.
func readCase(t *testing.T, input, name string) map[string]string {
	dir := os.DirFS(path.Join("testdata/cases", input))
	files := map[string]string{}

	env{T: t}.must(fs.WalkDir(dir, ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}

		data, err := fs.ReadFile(dir, file)
		for _, cluster := range []string{"staging", "production"} {
			files[strings.Replace(file, "addons/", cluster+"/", 1)] = strings.ReplaceAll(string(data), ": shop\n", ": "+name+"\n")
		}

		return err
	}))

	return files
}

// install installs the named add-on in both clusters, and then sets approveUntested.
func (p *pipeline) install(t *testing.T, name string, files map[string]string) promotedCase {
	c := promotedCase{&pipeline{T: t, staging: p.staging, production: p.production, soak: caseSoak}, name, testutil.NewGitRepo(t, files), files}

	spec := addons.GitSyncSpec{Repo: c.git.Remote, Path: "staging", Interval: &metav1.Duration{Duration: time.Second}}
	p.staging.must(p.staging.client.Create(t.Context(), &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: spec}))
	p.staging.awaitAddon(name, "Ready", (*addons.AddonStatus).Ready)

	spec.Path = "production"
	spec.Soak = caseSoak.String()
	spec.Follow = []addons.FollowedCluster{{Name: "staging", URL: p.staging.apiURL, TokenSecretRef: &addons.SecretRef{Name: "staging-read"}}}
	spec.ApproveUntested = new(false)
	follower := &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: spec}
	p.production.must(p.production.client.Create(t.Context(), follower))
	p.production.awaitAddon(name, "Ready", (*addons.AddonStatus).Ready)

	patch := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"approveUntested":true}}`))
	p.production.must(p.production.client.Patch(t.Context(), follower, patch))

	return c
}

// replace commits an edit of a file, and returns the commit as messages show it.
func (c promotedCase) replace(file, from, to string) string {
	c.wantText(c.files[file], from)
	c.files[file] = strings.Replace(c.files[file], from, to, 1)
	return fmt.Sprintf("%.7s", c.git.Push("Change", c.files))
}

// outlastSoak waits until staging has soaked the newest commit, and production has had time to act on that.
func (c promotedCase) outlastSoak() {
	commit := c.git.Git("rev-parse", "HEAD")
	c.staging.awaitAddon(c.name, "the newest commit has soaked", func(s *addons.AddonStatus) bool {
		release := s.CurrentRelease()
		return s.Ready() && release.Provenance.FirstCommit == commit && release.HealthySince != nil && time.Since(release.HealthySince.Time) > 3*caseSoak/2
	})
}

// awaitCommit waits until production has planned a commit.
func (c promotedCase) awaitCommit(commit string) {
	c.production.awaitAddon(c.name, "planned "+commit, func(s *addons.AddonStatus) bool { return strings.HasPrefix(s.Revision, commit) })
}

func (c promotedCase) awaitCause(cause addons.HoldCause, texts ...string) {
	c.Helper()
	held := c.production.awaitAddon(c.name, fmt.Sprint("held as ", cause, " with ", texts), func(s *addons.AddonStatus) bool {
		return s.Hold != nil && s.Hold.Cause == cause && containsAll(s.Hold.Message, texts)
	})
	c.Log(held.Status.Hold.Message)
}

func (c promotedCase) data() map[string]string {
	var conf corev1.ConfigMap
	c.production.must(c.production.client.Get(c.Context(), client.ObjectKey{Namespace: c.name, Name: "conf"}, &conf))
	return conf.Data
}

func (c promotedCase) awaitData(key, want string) {
	c.Helper()
	eventually.Sees(c, "production has "+key+": "+want, timeout, func() (bool, string) { return c.data()[key] == want, c.data()[key] })
}

func (c promotedCase) wantText(got string, texts ...string) {
	c.Helper()

	if !containsAll(got, texts) {
		c.Fatalf("got %q, want %q in it", got, texts)
	}
}

func containsAll(text string, parts []string) bool {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return false
		}
	}

	return true
}
