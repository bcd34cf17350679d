//go:build soak && node

package install

import (
	"path/filepath"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/testutil/compat"
)

func TestSoakNodeUpgradeFromRelease(t *testing.T) {
	const released = string(compat.Newest)

	r := newRelease(t)
	loadFairleadImage(t, localtest.Program(t, compat.Newest.Program()), released)

	source := t.TempDir()
	archive := filepath.Join(source, "deploy.tar")
	run(t, "git", "-C", "../..", "archive", "--output", archive, released, "deploy")
	run(t, "tar", "-C", source, "-xf", archive)

	run(t, "helm", r.helmArgs("install", filepath.Join(source, "deploy/charts/fairlead"), "--set=image.tag="+released)...)
	r.createPool("first")
	token := r.token("crawler")
	r.crawlThroughPool(token)

	for _, step := range [][]string{
		{"upgrade", "fairlead", chartDir, "--reuse-values", "--set=image.tag=dev"},
		{"rollback", "fairlead"},
	} {
		t.Log("helm", step[0])
		run(t, "helm", r.scoped(append(step, "--wait", "--timeout=2m"))...)
		r.awaitRollout()
		r.crawlThroughPool(token)
		r.checkPermissions()
	}
}
