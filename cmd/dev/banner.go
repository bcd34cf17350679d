package dev

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/cmd/server"
	"example.com/fairlead/deploy/local"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/temporal/temporalui"
)

// example returns the path of an example manifest.
func (o devOptions) example(name string) string { return filepath.Join(o.StateDir, "examples", name) }

func (o devOptions) banner(stack *local.Stack, site string, links temporalui.UI) string {
	ui := stack.UIAddress
	if ui == "" {
		ui = "(not started: Temporal is external)"
	}

	if links.URL != "" {
		ownTemporal := o.TemporalAddress == ""
		ui += "\n  ... operations   " + links.Operations() + "\n  ... plans        " + links.WaitingPlans(ownTemporal)
	}

	echo := stack.EchoURL
	if stack.NodeEchoURL != "" {
		echo += "\n  ... for pods     " + stack.NodeEchoURL
	}
	return fmt.Sprintf(`
  Kubernetes API   %s
                   export KUBECONFIG=%s
  Temporal         %s
  Temporal UI      %s
  HTTP API         http://%s
  operator token   %s%s
  gateway          http://%s (user "any", password: the token)
  gateway CA       %s (for the user "any,intercept")
  echo target      %s
  practice site    %s (see docs/tutorial.md)

  Try:
    export KUBECONFIG=%s%s
    kubectl apply -f %s
    kubectl wait --for=condition=Ready proxy/demo --timeout=60s
    curl -H "Authorization: Bearer $(cat %s)" http://%s/v1/proxies
    kubectl apply -f %s -f %s
    kubectl wait --for=condition=Ready radd/hello radd/team --timeout=60s

  Press Ctrl-C to stop. Proxies keep running, and the next start adopts them.
`, stack.RESTConfig.Host, text.ShellWord(server.Absolute(stack.Kubeconfig)), stack.TemporalAddress, ui, server.DialAddress(o.HTTPAddress),
		relative(o.TokenFile()), o.clientEnv(), server.DialAddress(o.Components.GatewayAddress()), relative(o.Components.GatewayCA()), echo, site, text.ShellWord(server.Absolute(stack.Kubeconfig)), o.kubectlPath(),
		shellPath(o.example("proxy-process.yaml")), shellPath(o.TokenFile()), server.DialAddress(o.HTTPAddress),
		shellPath(o.example("addon-chart.yaml")), shellPath(o.example("addon-folder.yaml")))
}

// kubectlPath returns "" if kubectl is on PATH. Otherwise it returns a shell line that adds the stack's kubectl
// to PATH, or a reminder to install kubectl if the stack has none.
func (o devOptions) kubectlPath() string {
	if _, err := exec.LookPath("kubectl"); err == nil {
		return ""
	}
	for _, dir := range []string{filepath.Join(o.StateDir, "bin"), o.BinDir} {
		if _, err := exec.LookPath(filepath.Join(dir, "kubectl")); err == nil {
			return "\n    export PATH=\"$PATH\":" + text.ShellWord(dir)
		}
	}
	return "\n    # install kubectl first"
}

// clientEnv returns the export lines that the CLI needs for a non-default API address or token file.
func (o devOptions) clientEnv() string {
	lines := ""
	if url := "http://" + server.DialAddress(o.HTTPAddress); url != cli.DefaultURL {
		lines += "\n                   export " + cli.EnvURL + "=" + url
	}
	if file := o.TokenFile(); relative(file) != cli.DefaultTokenFile {
		lines += fmt.Sprintf("\n                   export %s=%s", cli.EnvTokenFile, text.ShellWord(server.Absolute(file)))
	}
	return lines
}

// shellPath formats a path for a command that is run in the working directory.
func shellPath(path string) string { return text.ShellWord(relative(path)) }

// relative returns path relative to the working directory if it is inside that directory, and unchanged
// otherwise.
func relative(path string) string {
	wd, err := os.Getwd()
	if err != nil {
		return path
	}
	if r, err := filepath.Rel(wd, path); err == nil && filepath.IsLocal(r) {
		return r
	}
	return path
}
