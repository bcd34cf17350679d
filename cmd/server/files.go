package server

import "example.com/fairlead/internal/pkg/fileutil"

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
func (o StackOptions) writeDefaultTargets(file string) error {
	return o.createIfMissing(file, `# Rate limits and ban rules for each site. This file is reloaded when it changes;
# docs/proxies/site-limits.md describes it.
targets: []
`)
}

// createIfMissing does not replace a deleted file that has a last valid version, which would lift its limits.
func (o StackOptions) createIfMissing(file, text string) error {
	if exists(file) || o.lastValid != nil && exists(o.lastValid.Copy(file)) {
		return nil
	}
	return fileutil.WriteAtomic(file, []byte(text), 0o600)
}
