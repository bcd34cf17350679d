package e2e

import "testing"

// afterTour continues where the tutorial ends. It is set only with the build tag verify, so that `make test` stays short.
var afterTour func(s *stack)

// TestTour follows the quick starts, the README and the tutorial as printed.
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
	s.step("README", s.followReadme)
	s.step("tutorial", s.followTutorial) // the README's proxy, lease and add-on are still there

	if afterTour != nil {
		afterTour(s)
	}

	s.watchProxies() // an open watch must not block or fail the shutdown
	s.stop()
}
