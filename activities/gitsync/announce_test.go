package gitsync_test

import (
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestPendingUninstallIsAnnouncedUntilItIsReverted(t *testing.T) {
	w := newFixture(t, files{"addons/a.yaml": chart("a"), "addons/b.yaml": chart("b"), "addons/c.yaml": chart("c")})
	announced := func() []string {
		return []string{w.addon("a").Annotations[addons.AnnotationUninstallPlanned], w.addon("b").Annotations[addons.AnnotationUninstallPlanned]}
	}
	w.sync("Synced")
	w.Push("Remove\n\nFairlead-Uninstall: a", files{"addons/a.yaml": "", "addons/b.yaml": ""})
	w.sync("RemovalNeedsApproval")
	equal(t, announced(), []string{"true", ""})
	w.Push("Restore", files{"addons/a.yaml": chart("a"), "addons/b.yaml": chart("b")})
	w.sync("Synced")
	equal(t, announced(), []string{"", ""})
}
