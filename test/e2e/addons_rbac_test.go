//go:build verify

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// commitFile writes the file and commits all of dir, initializing the repository if needed.
func commitFile(t *testing.T, dir, file, content string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, file), []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"init", "--quiet", "--initial-branch=main"},
		{"add", "--all"},
		{"-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "--quiet", "--message=change"},
	} {
		cmd := exec.Command("git", args...) // #nosec G204 -- of the test
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_SYSTEM=/dev/null")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v\n%s", args, err, out)
		}
	}
}

func pageManifest(namespace, name, page string) string {
	return fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s, namespace: %s}\ndata: {page: %s}\n", name, namespace, page)
}

// serviceAccountConfig applies deploy/rbac and returns a config for Fairlead's ServiceAccount.
func serviceAccountConfig(t *testing.T, live client.Client, config *rest.Config) *rest.Config {
	t.Helper()
	if err := controlplane.Apply(t.Context(), config, deploy.Files, "rbac/*.yaml"); err != nil {
		t.Fatal(err)
	}
	return localtest.AsServiceAccount(t, live, config, &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: "fairlead-system", Name: "fairlead"}})
}

// testAddonLifecycleWorksWithShippedRBAC takes an add-on from install to uninstall, with a worker and
// a starter that have only the permissions in deploy/rbac.
func testAddonLifecycleWorksWithShippedRBAC(t *testing.T) {
	config := localtest.ControlPlane(t)
	live := localtest.Client(t, config)
	limited := serviceAccountConfig(t, live, config)
	ns := localtest.Namespace(t, live, "addons")
	temporal, namespace := localtest.Temporal(t)
	logs := map[string]*output{
		"worker":  launchComponent(t, "worker", limited, temporal, namespace, "--only", "addons", "--cache-dir", t.TempDir()),
		"starter": launchComponent(t, "starter", limited, temporal, namespace, "--only", "addons", "--addon-sweep-interval", "1s", "--leader-elect", "--leader-election-namespace", "fairlead-system"),
	}
	dir := t.TempDir()
	commitFile(t, dir, "page.yaml", pageManifest(ns, "page", "hello"))
	a := &addons.Addon{
		ObjectMeta: metav1.ObjectMeta{Name: ns, Annotations: map[string]string{addons.AnnotationUninstall: "true"}},
		Spec:       addons.AddonSpec{Namespace: ns, Source: addons.AddonSource{Git: &addons.GitSource{Repo: "file://" + dir, Path: "."}}},
	}
	if err := live.Create(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	finished := false
	t.Cleanup(func() {
		if finished {
			return
		}
		for name, out := range logs {
			t.Logf("log of the %s:\n%s", name, out)
		}
		a := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: ns}}
		free := client.RawPatch("application/merge-patch+json", []byte(`{"metadata":{"finalizers":null}}`))
		ctx := context.WithoutCancel(t.Context())
		if err := live.Patch(ctx, a, free); err == nil {
			_ = live.Delete(ctx, a) // it may already be deleted
		}
	})

	page := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "page"}}
	shows := func(want string) {
		t.Helper()
		eventually.Sees(t, "the add-on is Synced and the page says "+want, time.Minute, func() (bool, string) {
			if err := live.Get(t.Context(), client.ObjectKeyFromObject(a), a); err != nil {
				return false, err.Error()
			}
			err := live.Get(t.Context(), client.ObjectKeyFromObject(page), page)
			return err == nil && a.ReadyForDependents() && page.Data["page"] == want, fmt.Sprintf("%v, %v, %+v", err, page.Data, a.Status)
		})
	}
	shows("hello")
	if m := page.ManagedFields; len(m) != 1 || m[0].Manager != addons.FieldManager {
		t.Errorf("the field managers are %+v", m)
	}

	// Only a sweep detects the new commit and the drift.
	commitFile(t, dir, "page.yaml", pageManifest(ns, "page", "again"))
	shows("again")
	page.Data["page"] = "by hand"
	if err := live.Update(t.Context(), page); err != nil {
		t.Fatal(err)
	}
	shows("again")

	if err := live.Delete(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	eventually.Sees(t, "the add-on is deleted", time.Minute, func() (bool, string) {
		err := live.Get(t.Context(), client.ObjectKeyFromObject(a), a)
		return apierrors.IsNotFound(err), fmt.Sprintf("%v %+v", err, a.Status)
	})
	if err := live.Get(t.Context(), client.ObjectKeyFromObject(page), page); !apierrors.IsNotFound(err) {
		t.Errorf("the ConfigMap was not deleted: %v", err)
	}
	finished = true
	for name, out := range logs {
		if text := out.String(); strings.Contains(text, "forbidden") {
			t.Errorf("the %s lacks a permission:\n%s", name, text)
		}
	}
}
