//go:build node

package install

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/chromedp/chromedp"
	"k8s.io/client-go/rest"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// consoleURL is the address of Fairlead's printed links. Its port is free in the node's network namespace.
const consoleURL = "http://127.0.0.1:8090"

// pageText includes frames, in which the Temporal UI shows Markdown. It reloads that UI's error page, which never retries.
const pageText = `if (/^\s*500/.test(document.body.innerText)) location.reload();
	window.leaving ? "" : [window, ...Array.from(window.frames)].map(w => w.document.body.innerText).join("\n")`

// workstation is a user with only a kubeconfig, whose programs run in the node's network namespace.
type workstation struct {
	*release

	env []string
	// console runs `fairlead console`, and tab is Chromium's.
	console *daemon
	tab     context.Context
}

// newWorkstation returns a user who has exactly one of the Roles in contexts.md.
func (r *release) newWorkstation(role string) *workstation {
	_, roles, _ := strings.Cut(readFile(r.t, "../../docs/operations/contexts.md"), "```yaml\n")
	roles, _, _ = strings.Cut(roles, "```")
	r.kubectl("apply", "--filename", tempFile(r.t, strings.ReplaceAll(roles, "fairlead-system", "egress")))
	r.kubectl("create", "rolebinding", role, "--role", role, "--user", role)

	config := rest.CopyConfig(localtest.Node(r.t).Config)
	config.Impersonate.UserName = role
	kubeconfig := localtest.Kubeconfig(r.t, config)
	run(r.t, "kubectl", "--kubeconfig", kubeconfig, "config", "set-context", "test", "--namespace=egress")

	w := &workstation{release: r, env: []string{"KUBECONFIG=" + kubeconfig, "HOME=" + r.t.TempDir()}}
	eventually.Sees(r.t, "the Role applies", timeout, func() (bool, string) {
		out, err := w.shell("fairlead --context test addon list")

		return err == nil, out
	})

	return w
}

// shell runs a script, and returns all of its output.
func (w *workstation) shell(script string) (string, error) {
	functions := fmt.Sprintf("fairlead() { %q \"$@\"; }\n", localtest.Fairlead(w.t))
	command := onNode(w.t, "sh", "-ec", functions+script)
	cmd := exec.CommandContext(w.t.Context(), command[0], command[1:]...)
	cmd.Env = append(w.env, "PATH="+localtest.Dir(w.t)+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()

	return string(out), err
}

// startConsole returns the output of `fairlead console`.
func (w *workstation) startConsole() string {
	w.console = startDaemon(w.t, "console", w.env, onNode(w.t, localtest.Fairlead(w.t), "--context", "test", "console")...)
	eventually.Sees(w.t, "the console is forwarded", timeout, func() (bool, string) {
		return strings.Contains(w.console.log(), "Ctrl-C"), w.console.log()
	})

	return w.console.log()
}

// interruptConsole calls use once `fairlead console` is ready, presses Ctrl-C, and returns the output. It must exit with 0.
func (w *workstation) interruptConsole(use func(printed string)) string {
	log, err := os.Create(filepath.Join(w.t.TempDir(), "log"))
	check(w.t, err)

	defer func() { _ = log.Close() }()

	command := onNode(w.t, localtest.Fairlead(w.t), "--context", "test", "console")
	cmd := exec.CommandContext(w.t.Context(), command[0], command[1:]...)
	cmd.Env = w.env
	cmd.Stdout = log
	cmd.Stderr = log
	check(w.t, cmd.Start())

	eventually.Within(w.t, "the console is forwarded", timeout, func() bool { return strings.Contains(readFile(w.t, log.Name()), "Ctrl-C") })
	use(readFile(w.t, log.Name()))
	check(w.t, cmd.Process.Signal(os.Interrupt))
	check(w.t, cmd.Wait())

	return readFile(w.t, log.Name())
}

// startBrowser starts Chromium, which can reach only loopback.
func (w *workstation) startBrowser() {
	program, err := exec.LookPath("/usr/lib/chromium/chromium-headless-shell") // the lightest, where Debian's package is installed
	if err != nil {
		program = localtest.Program(w.t, "chromium")
	}

	script := filepath.Join(w.t.TempDir(), "chromium")
	check(w.t, os.WriteFile(script, []byte("#!/bin/sh\nexec "+strings.Join(onNode(w.t, program), " ")+` "$@"`), 0o700))

	ctx, stop := chromedp.NewExecAllocator(context.WithoutCancel(w.t.Context()), append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(script), chromedp.DisableGPU, chromedp.StartTimeout(timeout), chromedp.Flag("no-sandbox", true),
		chromedp.Flag("no-proxy-server", true), chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
	)...)
	w.t.Cleanup(stop)

	w.tab, stop = chromedp.NewContext(ctx)
	w.t.Cleanup(stop)
	check(w.t, chromedp.Do(w.tab, chromedp.EmulateViewport(1360, 830)))
}

// evaluate runs a script in the page, and then waits until the page shows the words. It returns the page's text.
func (w *workstation) evaluate(script string, words ...string) (text string) {
	w.t.Helper()

	ctx, cancel := context.WithTimeout(w.tab, timeout)
	defer cancel()

	// The mark disappears with the page, so that the words are not found on the one that the script leaves.
	_, err := chromedp.Run(ctx, chromedp.Evaluate[chromedp.Void]("window.leaving = true; "+script))
	check(w.t, err)

	eventually.Sees(w.t, fmt.Sprintf("the page shows %q", words), time.Minute, func() (bool, string) {
		text, err = chromedp.Run(ctx, chromedp.Evaluate[string](pageText))

		return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) }), fmt.Sprint(text, err)
	})

	return text
}

func (w *workstation) open(page string, words ...string) string {
	w.t.Helper()

	return w.evaluate(fmt.Sprintf("location = %q", page), words...)
}

// screenshot saves the page in $FAIRLEAD_SCREENSHOTS, if that is set.
func (w *workstation) screenshot(name string) {
	if dir := os.Getenv("FAIRLEAD_SCREENSHOTS"); dir != "" {
		picture, err := chromedp.Run(w.tab, chromedp.FullScreenshot(100))
		check(w.t, err)
		check(w.t, os.WriteFile(filepath.Join(dir, name+".png"), picture, 0o600))
	}
}

// find returns the first group of a pattern.
func (w *workstation) find(pattern, text string) string {
	w.t.Helper()

	match := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if match == nil {
		w.t.Fatalf("want %s in:\n%s", pattern, text)
	}

	return match[1]
}

// readWithoutTheOperatorToken checks what the reading Role allows.
func (r *release) readWithoutTheOperatorToken() {
	w := r.newWorkstation("fairlead-reader")

	for script, want := range map[string]string{
		"fairlead --context test addon list":                                                              `(?s)(can only read).*hello`,
		"fairlead --context test activity hello":                                                          `(?s)(can only read).*sync`,
		"! fairlead --context test freeze --reason x":                                                     `(needs the operator token)`,
		"! kubectl get secret fairlead-tokens":                                                            `(Forbidden)`,
		"kubectl get secret fairlead-read-token --template '{{range $key, $_ := .data}}{{$key}} {{end}}'": `^(read) $`,
	} {
		out, err := w.shell(script)
		if err != nil {
			r.t.Errorf("%s: %v", script, err)
		}

		w.find(want, out)
	}

	w.failToForward()

	if printed := w.interruptConsole(w.readInTheBrowser); strings.Contains(printed, "TEMPORAL_ADDRESS") || !strings.Contains(printed, "not forwarded with the read token") {
		r.t.Errorf("want no Temporal for a reader, and the reason:\n%s", printed)
	}
}

// failToForward checks that the user cannot reach the chart's Temporal, by a port-forward or through a proxy.
func (w *workstation) failToForward() {
	pod := w.kubectl("get", "pods", "--selector=app.kubernetes.io/component=temporal", "--output=jsonpath={.items[0].metadata.name}")

	for path, resource := range map[string]string{
		"pods/" + pod + "/portforward?ports=7233": "pods/portforward",
		"pods/" + pod + ":8233/proxy/":            "pods/proxy",
		"services/fairlead-temporal:8233/proxy/":  "services/proxy",
	} {
		out, _ := w.shell("kubectl get --raw '/api/v1/namespaces/egress/" + path + "'")
		w.find(`(cannot get resource "`+resource+`")`, out)
	}

	out, _ := w.shell("kubectl auth can-i create pods --subresource=portforward")
	w.find(`(?m)^(no)`, out)
}

// readInTheBrowser follows links of the console through the Service proxy, which rewrites them, and signs out.
func (w *workstation) readInTheBrowser(printed string) {
	w.startBrowser()
	w.open(w.find(`Console: +(\S+)`, printed), "Sign out", "1 of 1 synced")
	w.evaluate(`document.querySelector('a[href="/addons"]').click()`, "Sign out", "hello")
	w.evaluate(`document.querySelector('a[href="/addons/hello"]').click()`, "Sign out", "Synced")
	w.evaluate(`document.getElementById("logout").click()`, "API token")
}

// approveBySignal opens the printed links, and approves a change with the command that the Temporal UI shows.
func (w *workstation) approveBySignal() {
	printed := w.startConsole()
	if strings.Contains(printed, w.token("operator")) {
		w.t.Error("fairlead console has printed the token")
	}

	w.kubectl("patch", "radd/hello", "--type=merge", `--patch={"spec":{"manualSync":true,"values":"greeting: by-signal"}}`)
	w.startBrowser()
	w.kubectl("wait", "--for=jsonpath={.status.phase}=OutOfSync", "--timeout=1m", "radd/hello")

	w.open(w.find(`Console: +(\S+)`, printed), "Sign out", "hello")
	w.screenshot("forwarded-console")
	w.open(w.find(`Temporal UI: +(\S+)`, printed), "addon/hello/sync/")
	w.screenshot("forwarded-operations")

	// The console's button leads to the usual port of the UI.
	w.open(consoleURL+"/addons/hello", "by-signal")
	w.evaluate(`location = document.querySelector('a[href^="/workflow?"]').href`, "User Metadata")

	workflow := "addon%2Fhello%2F" + w.kubectl("get", "radd/hello", "--output=jsonpath={.metadata.uid}")
	w.open("http://127.0.0.1:8233/namespaces/default/workflows/"+workflow, "User Metadata")
	page := w.evaluate(`location = document.querySelector('a[href*="/user-metadata"]').href`, "temporal workflow signal")
	w.screenshot("forwarded-signal")

	if out, err := w.shell(w.find(`(export TEMPORAL_ADDRESS.*\n)`, printed) + w.find(`(temporal workflow signal.*)`, page)); err != nil {
		w.t.Fatalf("send the signal: %v\n%s", err, out)
	}

	w.kubectl("wait", "--for=jsonpath={.status.phase}=Synced", "--timeout=1m", "radd/hello")
}

// useTheNextPod continues the session of approveBySignal after the API's pod was replaced by one with TLS.
func (w *workstation) useTheNextPod() {
	w.open(consoleURL+"/connect", "--api-url "+consoleURL)
	w.evaluate(`document.getElementById("logout").click()`, "API token")
	w.evaluate(fmt.Sprintf(`document.getElementsByName("token")[0].value = %q; document.forms[0].submit()`, w.token("operator")), "Sign out")

	w.kubectl("patch", "radd/hello", "--type=merge", `--patch={"spec":{"values":"greeting: by-console"}}`)
	w.kubectl("wait", "--for=jsonpath={.status.phase}=OutOfSync", "--timeout=1m", "radd/hello")
	w.open(consoleURL+"/addons/hello", "by-console")
	w.evaluate(`document.querySelector("[name=plan]").click()`, "Sign out")
	w.kubectl("wait", "--for=jsonpath={.status.phase}=Synced", "--timeout=1m", "radd/hello")
	w.open(consoleURL+"/addons/hello", "approved by operator (Kubernetes user fairlead-operator, unverified)")
}
