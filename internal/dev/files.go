package dev

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"example.com/fairlead/activities/provider/process"
	"example.com/fairlead/internal/pkg/atomicfile"
)

// proxiesDir returns the state directory of the process provider.
func proxiesDir(stateDir string) string { return filepath.Join(stateDir, "proxies") }

// devProviders returns the initial providers file of `fairlead dev`.
func devProviders(proxies string) string {
	return fmt.Sprintf(`# The providers that a Proxy can name in spec.provider. This file is reloaded when
# it changes; docs/proxies/providers.md describes it.
providers:
  - name: process        # forward proxies as local processes
    type: process
    process:
      stateDir: %s
  - name: squid          # Squid pods; they need a node: make dev NODE=1
    type: kubernetes
    kubernetes:
      image: localhost/squid:dev
`, proxies)
}

// serverProviders is the initial providers file of `fairlead server`. It has no provider, because a process proxy
// without addresses of its own would let crawlers reach the services on this machine's loopback interface.
const serverProviders = `# The providers that create proxies; vendor lists need none. This file is reloaded
# when it changes; docs/proxies/providers.md describes it.
#
# To crawl from this machine's own addresses (docs/proxies/own-addresses.md), write:
#
# providers:
#   - name: own
#     type: process
#     process:
#       stateDir: /var/lib/fairlead/own
#       exits: [203.0.113.10-203.0.113.14]
providers: []
`

// writeDefaultTargets creates the targets file unless it exists.
func writeDefaultTargets(file string) error {
	return createIfMissing(file, `# Rate limits and ban rules for each site. This file is reloaded when it changes;
# docs/proxies/site-limits.md describes it.
targets: []
`)
}

func createIfMissing(file, text string) error {
	if _, err := os.Lstat(file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return atomicfile.Write(file, []byte(text), 0o600)
}

// stopProxies stops the local proxy processes. It runs before --clean deletes the state directory, which holds the
// only record of them.
func stopProxies(ctx context.Context, stateDir string) error {
	p, err := process.New(process.Options{Settings: process.Settings{StateDir: proxiesDir(stateDir)}, ClusterID: "any"})
	if err != nil {
		return err
	}
	return p.DeleteAll(ctx)
}
