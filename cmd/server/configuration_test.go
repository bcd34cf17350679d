package server

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/utils/clock"

	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/deploy/local"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/proxies/sites"
)

// configured is a state directory whose tokens and targets files are opened as at a start.
type configured struct {
	StackOptions
	t *testing.T
}

func newConfigured(t *testing.T) *configured {
	c := &configured{t: t}
	c.StateDir = t.TempDir()
	store, stop := fileutil.UseStore(c.StateDir)
	t.Cleanup(stop)
	c.lastValid = store
	c.check(os.Mkdir(c.path(fileutil.StoreDir), 0o700))
	c.check(c.start())
	return c
}

func (c *configured) start() error {
	env, err := c.Environment(&local.Stack{}, serverProviders)
	if err != nil {
		return err
	}
	_, tokensErr := tokenstore.Open(env.TokensFile, "", slog.New(slog.DiscardHandler), clock.RealClock{})
	_, targetsErr := sites.Open(env.TargetsFile, slog.New(slog.DiscardHandler), clock.RealClock{})
	return errors.Join(tokensErr, targetsErr)
}

func (c *configured) path(name string) string { return filepath.Join(c.StateDir, name) }

func (c *configured) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *configured) read(name string) string {
	data, err := os.ReadFile(c.path(name))
	c.check(err)
	return string(data)
}

func (c *configured) write(name, text string) {
	c.check(os.WriteFile(c.path(name), []byte(text), 0o600))
}

func TestInvalidTargetsFileLiftsNoLimitAtAStart(t *testing.T) {
	const limits = "targets: [{target: shop.example, perMinute: 120}]"
	c := newConfigured(t)
	c.write("targets.yaml", limits)
	c.check(c.start())

	cases := map[string]func(){
		"typo":    func() { c.write("targets.yaml", "targets: [{target: shop.example, perMinut: 3}]") },
		"empty":   func() { c.write("targets.yaml", "") },
		"deleted": func() { c.check(os.Remove(c.path("targets.yaml"))) },
	}
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		damage := cases[name]
		damage()
		c.check(c.start())
		if got, problem := c.read("last-valid/targets.yaml"), c.lastValid.Check()["targets file"]; got != limits || problem == nil {
			t.Errorf("%s: targets = %q, problem = %v; want the limits and a problem", name, got, problem)
		}
	}
}

func TestInvalidTokensFileBringsNoRevokedTokenBack(t *testing.T) {
	c := newConfigured(t)
	entry := func(name string) string {
		return fmt.Sprintf("- {name: %s, sha256: %s, scopes: [crawler]}\n", name, strings.Repeat(name[:1], 64))
	}
	operator := c.read("tokens.yaml")
	c.write("tokens.yaml", operator+entry("active")+entry("commented")+entry("deleted"))
	c.check(c.start())
	c.write("tokens.yaml", "tokens:\n"+entry("active")+"# "+entry("commented")+"typo")
	c.check(c.start())
	for name, want := range map[string]bool{"operator": true, "active": true, "commented": false, "deleted": false} {
		if got := strings.Contains(c.read("last-valid/tokens.yaml"), "name: "+name); got != want {
			t.Errorf("token %s is accepted: %t, want %t", name, got, want)
		}
	}

	c.check(os.Remove(c.path("operator.token")))
	for range 2 { // systemd retries
		if err := c.start(); err == nil || !strings.Contains(err.Error(), "new operator token") {
			t.Errorf("start with a revoked operator token: error = %v, want a refusal", err)
		}
	}
}

func TestTokensOfAnEmptiedFileAreSetAside(t *testing.T) {
	const saved = "tokens: [{name: crawler}]"
	for name, tt := range map[string]struct{ content, want string }{
		"missing": {"", saved}, "empty": {"\n", saved}, "without tokens on purpose": {"tokens: []", ""},
	} {
		dir := t.TempDir()
		file, lastValid := filepath.Join(dir, "tokens.yaml"), filepath.Join(dir, "last-valid")
		err := os.WriteFile(lastValid, []byte(saved), 0o600)
		if tt.content != "" {
			err = errors.Join(err, os.WriteFile(file, []byte(tt.content), 0o600))
		}
		if err := errors.Join(err, setAsideLostTokens(file, lastValid)); err != nil {
			t.Fatal(err)
		}
		if got, _ := os.ReadFile(file + lostSuffix); string(got) != tt.want {
			t.Errorf("%s: the copy is %q, want %q", name, got, tt.want)
		}
	}
}
