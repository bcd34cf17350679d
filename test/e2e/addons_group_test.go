//go:build verify

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// addonGroup is a set of add-ons in one repository. Each has a folder with one ConfigMap.
type addonGroup struct {
	t              *testing.T
	live           client.Client
	size           int
	namespace, dir string
}

func (c *addonGroup) name(i int) string { return fmt.Sprintf("%s-%d", c.namespace, i) }

func (c *addonGroup) must(err error) {
	c.t.Helper()

	if err != nil {
		c.t.Fatal(err)
	}
}

// commitPage commits a new page value for every add-on.
func (c *addonGroup) commitPage(page string) {
	c.t.Helper()

	for i := range c.size {
		folder := filepath.Join(c.dir, c.name(i))
		c.must(os.MkdirAll(folder, 0o750))
		c.must(os.WriteFile(filepath.Join(folder, "page.yaml"), []byte(pageManifest(c.namespace, c.name(i), page)), 0o600))
	}
	commitFile(c.t, c.dir, "version", page)
}

func (c *addonGroup) newAddon(i int) *addons.Addon {
	return &addons.Addon{
		ObjectMeta: metav1.ObjectMeta{Name: c.name(i), Annotations: map[string]string{addons.AnnotationUninstall: "true"}},
		Spec: addons.AddonSpec{
			Namespace: c.namespace, Source: addons.AddonSource{Git: &addons.GitSource{Repo: "file://" + c.dir, Path: c.name(i)}},
		},
	}
}

// list returns the group's add-ons.
func (c *addonGroup) list() []addons.Addon {
	c.t.Helper()
	var all addons.AddonList
	c.must(c.live.List(c.t.Context(), &all))

	var out []addons.Addon
	for _, a := range all.Items {
		if a.Spec.Namespace == c.namespace {
			out = append(out, a)
		}
	}

	return out
}
