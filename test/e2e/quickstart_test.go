package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// followReadme runs the README's examples for `make dev` as printed, with only the ports replaced.
func (s *stack) followReadme() {
	s.t.Helper()

	besideDev, _ := s.readmeSteps()
	s.followInCleanCheckout(besideDev)
}

// readmeSteps returns the README's commands for `make dev`, and those of its crawl, which are for `fairlead server`.
func (s *stack) readmeSteps() (besideDev, crawl []tutorialStep) {
	s.t.Helper()

	steps := s.stepsOf("README.md", "http://127.0.0.1:8090", s.http, "https://checkip.amazonaws.com", s.echo, "~/proxies.txt", "proxies.txt")

	first := slices.IndexFunc(steps, func(step tutorialStep) bool { return strings.HasPrefix(step.command, "fairlead pool import") })
	if first < 0 {
		s.t.Fatal("the README has no crawl")
	}

	return steps[:first], steps[first:]
}

// followFirstCrawl runs the console blocks of docs/first-crawl.md, and the README's crawl. This stack takes the place of `fairlead server`,
// two local proxies that of the vendor, and the echo target that of the public one.
func (s *stack) followFirstCrawl() {
	s.t.Helper()
	list := ""

	for _, exit := range []string{"192.0.2.1", "192.0.2.2"} {
		// Each proxy responds as the site would to its exit address, which no direct request could imitate.
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprintln(w, exit) }))
		defer proxy.Close()

		list += proxy.Listener.Addr().String() + "\n"
	}

	dir := s.tutorialCheckout()
	if err := os.WriteFile(filepath.Join(dir, "proxies.txt"), []byte(list), 0o600); err != nil {
		s.t.Fatal(err)
	}

	_, crawl := s.readmeSteps()
	s.follow(dir, stackSettings, append(crawl, tutorialStep{"fairlead pool delete vendor --yes\n", "…"}))

	s.follow(dir, stackSettings, s.stepsOf("docs/first-crawl.md", "https://checkip.amazonaws.com", s.echo))
}

// followFirstAddon runs the console blocks of docs/first-addon.md. This stack takes the place of the Helm chart, an
// empty local repository that of the reader's, and the sample chart that of podinfo.
func (s *stack) followFirstAddon() {
	s.t.Helper()

	dir := s.tutorialCheckout()
	if out, err := s.tutorialShell(dir, "git init -q --bare -b main origin.git").CombinedOutput(); err != nil {
		s.t.Fatalf("create the repository: %v\n%s", err, out)
	}

	// Without the chart, the context is a stored one. TestNodeHelmInstallAndUpgrade uses a kubeconfig's.
	settings := stackSettings + `export REPO="$PWD/origin.git" GIT_TOKEN=unused CONTEXT=first XDG_CONFIG_HOME="$PWD/.config"` + "\n"

	add := settings + `fairlead context add "$CONTEXT" --token-file "$FAIRLEAD_TOKEN_FILE" --api-url ` + s.http
	if out, err := s.tutorialShell(dir, add).CombinedOutput(); err != nil {
		s.t.Fatalf("store the context: %v\n%s", err, out)
	}

	s.follow(dir, settings, s.stepsOf("docs/first-addon.md",
		`"https://stefanprodan.github.io/podinfo", chart: podinfo, version: 6.7.1`, `"`+s.echo+`/charts", chart: hello, version: 1.0.0`,
		"podinfo-6.7.1", "hello-1.0.0",
	))
}
