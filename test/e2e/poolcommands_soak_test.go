//go:build soak

package e2e

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// checkPoolCommands creates, changes and deletes pools without kubectl. It leaves nothing behind.
func (s *stack) checkPoolCommands() {
	s.refuses("has process", "pool create own --provider hetzer")
	s.prints("fairlead connect --pool default/own", "pool create own --provider process --replicas 2 --replace-after-bans 3")
	s.refuses("already exists", "pool create own --provider process")
	s.awaitPool("own", "Ready ready=2 updated=2 draining=0")
	s.checkPoolSettings()
	s.checkPoolExclusions(s.members("own", "{.status.ip}:{.status.port}"))
	s.checkPoolDeletion()
	s.checkImportsThatRemove(s.members("own", "{.status.ip}:{.status.port}"))

	s.prints("max: 2", "pool set own --idle-after 1s")
	s.prints("wakes it to a size of 2", "pool set own --min 0")
	s.awaitPool("own", "Ready ready=0 updated=0 draining=0")
	s.prints("is deleted", "pool delete own --yes")
	s.awaitActivity("own", "operator: created with the provider process", "operator: changed spec.autoscale", "operator: deleted", "Kubernetes API: changed spec.maxSurge")
}

func (s *stack) checkPoolSettings() {
	spec := func() string { return s.kubectl("get", "proxypool/own", "-o", "jsonpath={.spec}") }
	s.prints("resetDay: 15", "pool set own --price-per-gb 3.50 --currency USD --monthly-limit 1TB --reset-day 15")
	s.kubectl("patch", "proxypool/own", "--type=merge", `--patch={"spec":{"maxSurge":2}}`)
	before := spec()
	refusals := map[string]string{
		"--price-per-gb 1 --bytelimit 1GB":    "unknown flag",
		"--price-per-gb 1 --daily-limit lots": "such as 500MB",
		"--price-per-gb 3,50":                 `--price-per-gb: "3,50" has a comma`,
		"--daily-limit=":                      "none to remove",
		"--idle-after 1d":                     "not a duration",
		"--replicas 1 --max 3":                "only one of the two",
		"--min 5":                             "must not exceed",
		"--currency none":                     "needs a currency",
		"--provider hetzer":                   "unknown provider",
		"--exclude 127.0.0.1":                 "only the members of a list",
		"":                                    "at least one setting",
	}

	for _, arguments := range slices.Sorted(maps.Keys(refusals)) {
		want := refusals[arguments]

		s.refuses(want, "pool set own "+arguments)
	}
	s.kubectl("annotate", "proxypool/own", "meta.helm.sh/release-name=egress")
	s.refuses("the Helm release egress manages", "pool set own --replicas 1")
	s.refuses("the Helm release egress manages", "pool delete own --yes")
	s.prints("Warning: the Helm release egress", "pool scale own 2")
	s.kubectl("annotate", "proxypool/own", "meta.helm.sh/release-name-")
	if after := spec(); after != before {
		s.t.Errorf("refused commands changed the spec from %s to %s", before, after)
	}
	s.prints("replicas: 2", "pool set own --price-per-gb none --monthly-limit none --replace-after-bans none")
	want := `{"maxSurge":2,"replicas":2,"template":{"spec":{"maxLeases":100,"provider":"process","replacement":{"drainTimeout":"5m"}}}}`
	if got := spec(); got != want {
		s.t.Errorf("spec = %s, want %s", got, want)
	}
}

// checkPoolExclusions imports a list in which two logins share the second address.
func (s *stack) checkPoolExclusions(addresses []string) {
	dir := s.t.TempDir()
	write(s.t, dir, map[string]string{
		"all":     addresses[0] + ":ann:x\n" + addresses[1] + ":ann:x\n" + addresses[1] + ":bob:x",
		"renamed": addresses[0] + ":eve:x\n" + addresses[1] + ":ann:x\n" + addresses[1] + ":bob:x",
		"two":     addresses[0] + ":ann:x\n" + addresses[1] + ":ann:x",
		"one":     addresses[1] + ":ann:x",
	})
	importing := func(file string) string {
		return "pool import shop " + filepath.Join(dir, file) + " --kubeconfig " + s.kubeconfig
	}
	s.prints("fairlead connect --pool default/shop", importing("all"))
	s.prints("added: 0, removed: 2,", importing("one")+" --dry-run")
	s.prints("added: 1, removed: 1,", importing("renamed")+" --dry-run")
	s.refuses("3 proxies match", "status http://"+addresses[1])
	s.refuses("3 proxies match", "status "+addresses[1])
	s.refuses("matches 2 members", "pool set shop --exclude "+addresses[1])
	s.refuses("no member", "pool set shop --exclude 192.0.2.1")
	s.refuses("do not apply", "pool set shop --replicas 1")

	members := s.members("shop", "{.spec.endpoint.host}:{.spec.endpoint.port}={.metadata.name}")
	i := slices.IndexFunc(members, func(m string) bool { return strings.HasPrefix(m, addresses[1]+"=") })
	_, shared, _ := strings.Cut(members[i], "=")
	for range 2 {
		s.prints(shared, "pool set shop --exclude http://"+addresses[0]+" --exclude "+shared)
		s.awaitPool("shop", "Ready ready=1 updated=1 draining=0")
	}
	s.prints("added: 0, removed: 0, excluded: 2", importing("renamed"))
	s.prints("2 of 2 proxies are Ready", "pool import remote "+filepath.Join(dir, "two")+" --api-url "+s.http)
	s.refuses("pass --yes", "pool import remote "+filepath.Join(dir, "one")+" --api-url "+s.http)
	s.prints("added: 0, removed: 1,", "pool import remote "+filepath.Join(dir, "one")+" --yes --api-url "+s.http)
	s.awaitActivity("remote", "operator: created from a list of 2 entries")
	s.prints("is deleted", "pool delete remote --yes")
	s.awaitPool("shop", "Ready ready=1 updated=1 draining=0")
	s.refuses("the pool excludes "+addresses[0], "pool set shop --include 192.0.2.1")
	s.prints("has these settings", "pool set shop --include "+addresses[0]+" --include "+shared)
	s.awaitPool("shop", "Ready ready=3 updated=3 draining=0")
}

// checkImportsThatRemove imports a second file through Kubernetes and through the API.
func (s *stack) checkImportsThatRemove(addresses []string) {
	dir := s.t.TempDir()
	write(s.t, dir, map[string]string{"first": addresses[0] + ":ann:x", "second": addresses[1] + ":bob:x"})

	through := []string{" --kubeconfig " + s.kubeconfig, " --api-url " + s.http}
	first := "pool import two " + filepath.Join(dir, "first")
	second := "pool import two " + filepath.Join(dir, "second")

	s.prints("1 of 1 proxies are Ready", first+" --add"+through[0])

	for _, route := range through {
		if err := s.answering("n", second+route); err == nil {
			s.t.Errorf("fairlead %s went ahead after the answer no", second+route)
		}

		s.prints("added: 1, removed: 0,", second+" --add --dry-run"+route)
	}

	s.prints("2 of 2 proxies are Ready", second+" --add"+through[0])

	if err := s.answering("y", second+through[1]); err != nil {
		s.t.Errorf("after the answer yes: %v", err)
	}

	s.awaitActivity("two", "from 1 to 2 entries; added "+addresses[1], "operator: list replaced: from 2 to 1 entries; removed "+addresses[0])
	s.prints("is deleted", "pool delete two --yes")
}

// answering runs a command line at a terminal.
func (s *stack) answering(answer, line string) error {
	terminal := terminalWith(s.t, answer+"\n")
	cmd := exec.Command(program, strings.Fields(line)...) // #nosec G204 -- the program under test
	cmd.Env = append(os.Environ(), "FAIRLEAD_TOKEN_FILE="+filepath.Join(s.dir, "operator.token"))
	cmd.Stdin = terminal
	cmd.Stdout = terminal

	return cmd.Run()
}

func (s *stack) checkPoolDeletion() {
	const reader = `{apiVersion: crawl.example.com/v1alpha1, kind: ProxyPool, metadata: {name: %s, namespace: default}, spec: {list: {secretRef: {name: %s}}}}`
	s.createObject(reader, "twin", "shop-list")
	s.prints("Secret shop-list is retained", "pool delete shop --dry-run")
	s.prints("Secret shop-list is retained", "pool delete twin --yes")
	s.kubectl("create", "secret", "generic", "manual-list", "--from-literal=list=")
	s.createObject(reader, "manual", "manual-list")
	s.prints("Secret manual-list is retained", "pool delete manual --yes")
	s.kubectl("delete", "secret/manual-list")

	s.prints("in Secret shop-list, are deleted too", "pool delete shop --dry-run")
	s.refuses("pass --yes", "pool delete shop")
	s.prints("its proxies (3)", "pool delete shop --yes")
	if left := s.kubectl("get", "proxypools,proxies,secrets", "-o", "name"); strings.Contains(left, "/shop") {
		s.t.Errorf("after the deletion:\n%s", left)
	}
}
