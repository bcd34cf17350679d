package e2e

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/localtest"
)

// afterTour continues where the README ends. It is set only with the build tag verify, so that `make test` stays short.
var afterTour func(s *stack, readmeStarted time.Time)

// TestTour follows the quick starts, the tutorial and the README as printed.
func TestTour(t *testing.T) {
	t.Parallel()
	s := newStack(t)
	declareProgram(t)
	s.flags = append(s.flags, "--addon-sweep-interval=2s")
	s.start()

	// The tutorial waits for a poll after each of its pushes.
	s.kubectl("patch", "gitsync/local", "--type=merge", `--patch={"spec":{"interval":"1s"}}`)

	s.step("first crawl", s.followFirstCrawl)
	s.step("first add-on", s.followFirstAddon)
	s.step("tutorial", s.followTutorial)

	readmeStarted := time.Now()
	s.step("README", s.followReadme)

	if afterTour != nil {
		afterTour(s, readmeStarted)
	}

	s.watchProxies() // an open watch must not block or fail the shutdown
	s.stop()
}

// followReadme runs the console blocks of the README as printed, with only the ports replaced.
func (s *stack) followReadme() {
	dir := s.tutorialCheckout()
	if err := os.Symlink(localtest.Program(s.t, "temporal"), filepath.Join(dir, ".bin", "temporal")); err != nil {
		s.t.Fatal(err)
	}

	s.follow(dir, "", s.stepsOf("README.md", "http://127.0.0.1:8090", s.http))

	// The page's last command succeeds even if its signal approves nothing.
	s.kubectl("wait", "--for=jsonpath={.status.phase}=Synced", "radd/hello", "--timeout=2m")
}
