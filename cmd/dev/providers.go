package dev

import (
	"context"
	"fmt"
	"path/filepath"

	"example.com/fairlead/activities/provider/process"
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

// stopProxies stops the local proxy processes. It runs before --clean deletes the state directory, which holds the
// only record of them.
func stopProxies(ctx context.Context, stateDir string) error {
	p, err := process.New(process.Options{Settings: process.Settings{StateDir: proxiesDir(stateDir)}, ClusterID: "any"})
	if err != nil {
		return err
	}
	return p.DeleteAll(ctx)
}
