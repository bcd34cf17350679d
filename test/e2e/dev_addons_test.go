//go:build verify

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-git/go-git/v5"
	"github.com/go-git/go-git/v5/plumbing/object"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// runPrintedExamples runs the commands that the banner suggests, outside the checkout.
func (s *stack) runPrintedExamples() {
	s.t.Helper()
	_, rest, _ := strings.Cut(s.out.String(), "Try:\n")
	script, _, _ := strings.Cut(rest, "\n\n")
	cmd := exec.Command("sh", "-exc", script)
	cmd.Dir = s.t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), `"demo"`) {
		s.t.Fatalf("the printed examples failed or did not list the proxy: %v\n%s", err, out)
	}
}

func checkExampleAddons(t *testing.T, s *stack) {
	if got := s.greeting("hello"); got != "Good morning from hello" {
		t.Errorf("the greeting is %q", got)
	}
	before := s.rules()
	if len(before) != 1 {
		t.Fatalf("the ConfigMaps of the folder are %v, want one", before)
	}
	t.Run("a commit is applied and removed objects are pruned", func(t *testing.T) {
		commitExample(t, filepath.Join(s.dir, "examples", "repository"), "team/rules.txt", "other rules\n")
		eventually.Until(t, "a new ConfigMap has replaced the old one", func() bool {
			now := s.rules()
			return len(now) == 1 && now[0] != before[0]
		})
	})
	t.Run("an uninstall leaves the namespace", func(t *testing.T) {
		s.kubectl("annotate", "radd", "hello", "rendimiento.ai/uninstall=true")
		s.kubectl("delete", "radd", "hello", "--timeout=60s")
		if left := s.kubectl("-n", "hello", "get", "configmap,service,serviceaccount", "-l", "app.kubernetes.io/name=hello", "-o", "name"); left != "" {
			t.Errorf("these are left: %s", left)
		}
		s.kubectl("get", "namespace", "hello")
	})
}

// example returns the path of an example that the stack has written.
func (s *stack) example(name string) string { return filepath.Join(s.dir, "examples", name) }

// greeting reads the ConfigMap of an example add-on. It is empty if there is none.
func (s *stack) greeting(addon string) string {
	s.t.Helper()
	var cm corev1.ConfigMap
	if err := s.client().Get(s.t.Context(), client.ObjectKey{Namespace: addon, Name: addon}, &cm); client.IgnoreNotFound(err) != nil {
		s.t.Fatal(err)
	}
	return cm.Data["greeting"]
}

// rules returns the names of the ConfigMaps that the example folder generates.
func (s *stack) rules() (names []string) {
	s.t.Helper()
	var list corev1.ConfigMapList
	if err := s.client().List(s.t.Context(), &list, client.InNamespace("team")); err != nil {
		s.t.Fatal(err)
	}
	for _, cm := range list.Items {
		if strings.HasPrefix(cm.Name, "rules-") {
			names = append(names, cm.Name)
		}
	}
	return names
}

func commitExample(t *testing.T, repository, file, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(repository, file), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	opened, err := git.PlainOpen(repository)
	if err != nil {
		t.Fatal(err)
	}
	tree, err := opened.Worktree()
	if err != nil {
		t.Fatal(err)
	}
	someone := &object.Signature{Name: "Someone", Email: "someone@localhost", When: time.Now()}
	if _, err := tree.Commit("change "+file, &git.CommitOptions{All: true, Author: someone}); err != nil {
		t.Fatal(err)
	}
}
