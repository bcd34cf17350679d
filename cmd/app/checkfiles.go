package app

import (
	"encoding/json"
	"errors"
	"log/slog"

	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/kubernetes"
	"example.com/fairlead/activities/provider/squid"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/proxies/sites"
)

// Files has the paths of configuration files. An empty path is not checked.
type Files struct{ Providers, Targets, Tokens, Catalog string }

// Check loads the files as the components do, and returns the warnings and errors of all. It reads no credential, and
// contacts nothing.
func (f Files) Check(log *slog.Logger) (warnings []string, err error) {
	var providersErr, targetsErr error

	if f.Providers != "" {
		warnings, providersErr = checkProviders(f.Providers, log)
	}

	if f.Targets != "" {
		_, targetsErr = sites.Open(f.Targets, log, clock.RealClock{})
	}

	_, tokensErr := tokenstore.Open(f.Tokens, "", log, clock.RealClock{})
	_, catalogErr := definition.LoadCatalog(f.Catalog)

	return warnings, errors.Join(providersErr, targetsErr, tokensErr, catalogErr)
}

func checkProviders(path string, log *slog.Logger) (warnings []string, err error) {
	offline := &runner{settings: settings{rest: &rest.Config{}}}
	builders := offline.builders("check")
	builders[kubernetes.Type] = withoutKubeconfig(builders[kubernetes.Type])

	registry, err := provider.Load(path, builders, log)
	if err != nil {
		return nil, err
	}

	for _, name := range registry.Names() {
		p, _ := registry.Get(name) // The name is the registry's own.

		if runner, ok := provider.As[squid.Runner](p); ok {
			for _, warning := range runner.Access().Warnings() {
				warnings = append(warnings, "provider "+name+": "+warning)
			}
		}
	}

	return warnings, nil
}

// withoutKubeconfig omits the path of a kubeconfig, which only a worker has mounted.
func withoutKubeconfig(build provider.Builder) provider.Builder {
	return func(name string, block json.RawMessage) (provider.Provider, error) {
		var fields map[string]json.RawMessage
		if json.Unmarshal(block, &fields) == nil && json.Unmarshal(fields["kubeconfig"], new(string)) == nil {
			delete(fields, "kubeconfig")
			block, _ = json.Marshal(fields) // they were just decoded
		}

		return build(name, block)
	}
}
