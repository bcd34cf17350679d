package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

var (
	consoleBlock = regexp.MustCompile("(?s)```console\n(.*?)```")
	// shellSetting matches the commands whose effect a later command relies on.
	shellSetting = regexp.MustCompile(`^(export|cd) `)
	// report matches the commands that change nothing, and whose output may lag behind the previous command.
	report = regexp.MustCompile(`^fairlead (--context \S+ )?(sites \S+\n|connect .* \| sort\n|addon (diff|objects|releases))`)
	// varying matches what differs between runs: addresses, the names of pool members, dates and times.
	varying = regexp.MustCompile(`127\.\d+\.\d+\.\d+|demo-\w{5}|\d{4}-\d\d-\d\d|\d\d:\d\d:[\d.]+`)
)

// stackSettings points kubectl and fairlead at the stack of a tutorialCheckout.
const stackSettings = `export KUBECONFIG="$PWD/.fairlead/kubeconfig" FAIRLEAD_TOKEN_FILE="$PWD/.fairlead/operator.token" PATH="$PWD/.bin:$PATH"
`

// tutorialStep is a command of a page, and the output that the page shows for it.
type tutorialStep struct{ command, output string }

// followTutorial runs the commands of docs/tutorial.md as printed, with only the ports replaced.
func (s *stack) followTutorial() {
	s.t.Helper()

	site := regexp.MustCompile(`practice site +(\S+)`).FindStringSubmatch(s.out.String())
	if site == nil {
		s.t.Fatalf("the banner names no practice site:\n%s", s.out)
	}

	s.follow(s.tutorialCheckout(), "", s.stepsOf("docs/tutorial.md", "http://127.0.0.1:8085", s.echo, "https://localhost:8443", site[1]))
}

// follow runs the steps in a directory, each after the shell commands in settings. Each must succeed and print what the
// page shows, in which … stands for any text.
func (s *stack) follow(checkout, settings string, steps []tutorialStep) {
	s.t.Helper()

	for _, step := range steps {
		eventually.Sees(s.t, step.command+" prints:\n"+step.output, 2*time.Minute, func() (bool, string) {
			out, err := s.tutorialShell(checkout, settings+step.command).CombinedOutput()
			s.t.Logf("$ %s%s", step.command, out)
			shown := err == nil && step.shows(string(out))
			if !shown && !report.MatchString(step.command) {
				s.t.Fatalf("the last command returned %v, and the page shows:\n%s", err, step.output)
			}
			return shown, string(out)
		})
		if shellSetting.MatchString(step.command) {
			settings += step.command
		}
	}
}

// tutorialCheckout returns a directory that looks like a checkout in which `make dev` runs this stack.
func (s *stack) tutorialCheckout() string {
	dir := s.t.TempDir()
	err := errors.Join(
		os.Symlink(s.dir, filepath.Join(dir, ".fairlead")),
		os.Mkdir(filepath.Join(dir, ".bin"), 0o700),
		os.Symlink(s.program, filepath.Join(dir, ".bin", "fairlead")),
		os.Symlink(localtest.Program(s.t, "kubectl"), filepath.Join(dir, ".bin", "kubectl")),
	)
	if err != nil {
		s.t.Fatal(err)
	}
	return dir
}

// stepsOf returns the commands in the console blocks of a page, after replacing each old text with its new one.
func (s *stack) stepsOf(file string, oldnew ...string) (steps []tutorialStep) {
	// Go's result cache does not see that TestMain changes the directory, so it would miss an edit behind a relative path.
	path, err := filepath.Abs(file)
	if err != nil {
		s.t.Fatal(err)
	}

	page, err := os.ReadFile(path) // #nosec G304 -- a page of the manual
	if err != nil {
		s.t.Fatal(err)
	}

	for _, block := range consoleBlock.FindAllStringSubmatch(strings.NewReplacer(oldnew...).Replace(string(page)), -1) {
		for _, text := range strings.Split("\n"+block[1], "\n$ ")[1:] {
			// A command is one line, unless it has a here-document.
			end := "\n"
			if strings.Contains(text, "<<EOF\n") {
				end = "\nEOF\n"
			}
			command, output, _ := strings.Cut(text+"\n", end)
			steps = append(steps, tutorialStep{command + end, output})
		}
	}
	if len(steps) == 0 {
		s.t.Fatalf("%s has no commands", file)
	}
	return steps
}

func (s *stack) tutorialShell(dir, script string) *exec.Cmd {
	cmd := exec.CommandContext(s.t.Context(), "bash", "-ec", script) // #nosec G204 -- commands of the manual
	cmd.Dir = dir
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "FAIRLEAD_API_URL=" + s.http, "TEMPORAL_ADDRESS=" + s.temporalAddress,
		"GIT_AUTHOR_NAME=developer", "GIT_AUTHOR_EMAIL=developer@localhost", "GIT_COMMITTER_NAME=developer", "GIT_COMMITTER_EMAIL=developer@localhost",
	}
	return cmd
}

// shows reports whether out is what the page shows, apart from spacing and the text that varies between runs.
func (step tutorialStep) shows(out string) bool {
	normalize := func(text string) string {
		return strings.Join(strings.Fields(varying.ReplaceAllString(text, "X")), " ")
	}
	var parts []string
	for part := range strings.SplitSeq(step.output, "…") {
		parts = append(parts, regexp.QuoteMeta(normalize(part)))
	}
	return regexp.MustCompile(fmt.Sprintf("^%s$", strings.Join(parts, ".*"))).MatchString(normalize(out))
}
