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

	"go.temporal.io/api/workflowservice/v1"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

var (
	consoleBlock = regexp.MustCompile("(?s)```console\n(.*?)```")
	// shellSetting matches the commands whose effect a later command relies on.
	shellSetting = regexp.MustCompile(`^(export|cd) `)
	// syncSignal matches a command that signals an add-on, and captures the add-on's name.
	syncSignal = regexp.MustCompile(`^temporal workflow signal .*(?:KubeName="|addon/)(\w+)`)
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

	s.followInCleanCheckout(s.stepsOf("docs/tutorial.md", "http://127.0.0.1:8085", s.echo, "http://127.0.0.1:8090", s.http, "https://localhost:8443", site[1]))

	// The reader finds this operation in the Temporal UI.
	failed := &workflowservice.CountWorkflowExecutionsRequest{Query: `WorkflowId STARTS_WITH "addon/welcome/sync/3-" AND ExecutionStatus="Failed"`}
	temporal := s.temporal()

	eventually.Sees(s.t, "the history has the failed sync", time.Minute, func() (bool, string) {
		found, err := temporal.CountWorkflow(s.t.Context(), failed)

		return found.GetCount() == 1, fmt.Sprint(found, err)
	})
}

// followInCleanCheckout follows the steps, and checks that they leave no file that git would report as untracked.
func (s *stack) followInCleanCheckout(steps []tutorialStep) {
	s.t.Helper()

	checkout := s.tutorialCheckout()

	// Only conda-forge provides the Temporal CLI. The pages name this alternative for readers who lack it.
	if s.tutorialShell(checkout, stackSettings+"command -v temporal").Run() != nil {
		for i, step := range steps {
			if addon := syncSignal.FindStringSubmatch(step.command); addon != nil {
				steps[i] = tutorialStep{"fairlead addon sync " + addon[1] + "\n", "…"}
			}
		}
	}

	s.follow(checkout, "", steps)
	s.follow(checkout, "", []tutorialStep{{"ls -A\n", ".bin .fairlead"}})
}

// follow runs the steps in a directory, each after the shell commands in settings. Each must succeed and print what the
// page shows, in which … stands for any text.
func (s *stack) follow(checkout, settings string, steps []tutorialStep) {
	s.t.Helper()

	for _, step := range steps {
		if shellSetting.MatchString(step.command) {
			settings = s.settingsAfter(checkout, settings+step.command)

			continue
		}

		eventually.Sees(s.t, step.command+" prints:\n"+step.output, 2*time.Minute, func() (bool, string) {
			out, err := s.tutorialShell(checkout, settings+step.command).CombinedOutput()
			s.t.Logf("$ %s%s", step.command, out)
			shown := err == nil && step.shows(string(out))
			if !shown && !report.MatchString(step.command) {
				s.t.Fatalf("the last command returned %v, and the page shows:\n%s", err, step.output)
			}
			return shown, string(out)
		})
	}
}

// settingsAfter runs a script once, and returns commands that restore its variables and its working directory.
func (s *stack) settingsAfter(checkout, script string) string {
	s.t.Helper()

	out, err := s.tutorialShell(checkout, script+`export -p; printf 'cd %q\n' "$PWD"`).CombinedOutput()
	if err != nil || !strings.HasPrefix(string(out), "declare -x") {
		s.t.Fatalf("%sreturned %v, and printed:\n%s", script, err, out)
	}

	return string(out)
}

// tutorialCheckout returns a directory that looks like a checkout in which `make dev` runs this stack.
func (s *stack) tutorialCheckout() string {
	dir := filepath.Join(s.t.TempDir(), "checkout")
	err := errors.Join(
		os.Mkdir(dir, 0o700),
		os.Symlink(s.dir, filepath.Join(dir, ".fairlead")),
		os.Mkdir(filepath.Join(dir, ".bin"), 0o700),
		os.Symlink(s.program, filepath.Join(dir, ".bin", "fairlead")),
		os.Symlink(localtest.Program(s.t, "kubectl"), filepath.Join(dir, ".bin", "kubectl")),
		os.Symlink(filepath.Join(localtest.Dir(s.t), "temporal"), filepath.Join(dir, ".bin", "temporal")), // may dangle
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
		"PATH=" + os.Getenv("PATH"), "HOME=" + filepath.Dir(dir), "FAIRLEAD_API_URL=" + s.http, "TEMPORAL_ADDRESS=" + s.temporalAddress,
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
