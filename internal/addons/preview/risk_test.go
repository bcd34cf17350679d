package preview

import (
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/storage"
)

func TestADowngradeOfAnArtifactNeedsApproval(t *testing.T) {
	a := &addons.Addon{}
	a.Spec.Source.OCI = &addons.OCISource{Repo: "oci://registry.test/shop", Semver: "1.x"}

	renderOf := func(tag string) storage.Render {
		return storage.Render{Revision: addons.ArtifactRevision(tag, "sha256:"+strings.Repeat("0", 64)), Version: tag}
	}

	for _, test := range []struct {
		applied, next string
		want          bool
	}{
		{"1.1.0", "1.0.0", true},
		{"1.1.0_build.7", "1.0.0_build.3", true},
		{"1.0.0_build.3", "1.1.0_build.7", false},
	} {
		var pv Preview
		pv.Render = renderOf(test.next)

		if got := downgrade(a, renderOf(test.applied), &pv); (got != "") != test.want {
			t.Errorf("from %s to %s: risk = %q, want a risk: %t", test.applied, test.next, got, test.want)
		}
	}
}
