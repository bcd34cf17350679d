package server

import (
	"errors"
	"io/fs"
	"os"

	"example.com/fairlead/internal/pkg/atomicfile"
)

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
