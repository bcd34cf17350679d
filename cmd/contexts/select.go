// Package contexts resolves the flag --context to Fairlead installations, and connects to them. A context is either
// stored, with a URL and a token file, or a kubeconfig's, in whose cluster the chart's API is reached by a port-forward.
package contexts

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/client-go/tools/clientcmd"

	"example.com/fairlead/internal/pkg/plaintext"
	"example.com/fairlead/internal/pkg/text"
)

// Flag and Env select contexts.
const (
	Flag = "context"
	Env  = "FAIRLEAD_CONTEXT"
)

const wildcards = "*?["

// needsURL annotates the flag of a command that refuses a kubeconfig's context.
const needsURL = "fairlead-needs-url"

// Context is one installation.
type Context struct {
	Stored

	Name string
	// Kube is nil for a stored context.
	Kube clientcmd.ClientConfig
}

// AddFlag registers --context.
func AddFlag(f *pflag.FlagSet) {
	f.String(Flag, os.Getenv(Env), "`name` of a stored context, or of a kubeconfig's; overrides $"+Env)
}

// Named returns the value of --context or of its variable. It is empty if the command has no such flag.
func Named(f *pflag.FlagSet) string { return valueOf(f, Flag) }

// Offer returns advice to pass --context, with the kubeconfig's current context if it has one. It returns "" if the
// command has called WithURL.
func Offer(f *pflag.FlagSet) string {
	if _, refuses := f.Lookup(Flag).Annotations[needsURL]; refuses {
		return ""
	}

	config, err := loadingRules(valueOf(f, "kubeconfig")).Load()
	if err != nil || config.Contexts[config.CurrentContext] == nil {
		return "pass --" + Flag + " with a kubeconfig's context"
	}

	return "pass `--" + Flag + " " + text.ShellWord(config.CurrentContext) + "` for your kubeconfig's current context"
}

// One returns the selected context, or nil if there is none. It refuses a list or a pattern.
func One(f *pflag.FlagSet) (*Context, error) {
	selected, several, err := resolve(f)

	switch {
	case err != nil, len(selected) == 0:
		return nil, err
	case several:
		return nil, fmt.Errorf("this command takes one context, not %q; only status, activity, freeze, unfreeze, and addon list, diff, sync and rollback take several", Named(f))
	}

	return &selected[0], nil
}

// IsSeveral reports whether --context is a list or a pattern. It fails if that names an unknown context, or matches none.
func IsSeveral(f *pflag.FlagSet) (bool, error) {
	_, several, err := resolve(f)

	return several, err
}

// WithURL returns the stored context of a command that hands the API's address on, or the zero value if none is selected.
// It refuses a kubeconfig's context, whose port-forward exists only inside this process.
func WithURL(cmd *cobra.Command) (Stored, error) {
	_ = cmd.Flags().SetAnnotation(Flag, needsURL, nil) // fails only if the command has no such flag

	switch c, err := One(cmd.Flags()); {
	case c == nil:
		return Stored{}, err
	case c.Kube != nil:
		return Stored{}, fmt.Errorf("%s needs the API's URL, which the kubeconfig's context %s lacks; store one with `fairlead context add`", cmd.CommandPath(), c.Name)
	default:
		return c.Stored, nil
	}
}

// Kubeconfig returns the cluster of a command that uses Kubernetes itself: that of the selected context, or without one,
// the current context of file. An empty file stands for kubectl's default.
func Kubeconfig(f *pflag.FlagSet, file string) (clientcmd.ClientConfig, error) {
	switch c, err := One(f); {
	case err != nil:
		return nil, err
	case c == nil:
		return clientcmd.NewNonInteractiveDeferredLoadingClientConfig(loadingRules(file), &clientcmd.ConfigOverrides{}), nil
	case c.Kube == nil:
		return nil, fmt.Errorf("context %s is a stored one, which has only an API; pass --%s with a kubeconfig's context", c.Name, Flag)
	default:
		return c.Kube, nil
	}
}

// All returns the stored contexts and those of a kubeconfig, by name. A stored context hides a kubeconfig's of the same
// name. If the kubeconfig is unreadable, All returns the stored contexts with the error.
func All(kubeconfig string) (map[string]Context, error) {
	store, err := Load()
	if err != nil {
		return nil, err
	}

	all := map[string]Context{}
	for name, stored := range store.Contexts {
		all[name] = Context{Name: name, Stored: stored}
	}

	rules := loadingRules(kubeconfig)

	config, err := rules.Load()
	if err != nil {
		return all, fmt.Errorf("read the kubeconfig: %w", err)
	}

	for name := range config.Contexts {
		if _, isStored := all[name]; !isStored {
			all[name] = Context{Name: name, Kube: clientcmd.NewNonInteractiveClientConfig(*config, name, &clientcmd.ConfigOverrides{}, rules)}
		}
	}

	return all, nil
}

// resolve returns the selected contexts, sorted by name. several is true for a list or a pattern, even with one match.
func resolve(f *pflag.FlagSet) (selected []Context, several bool, err error) {
	value := Named(f)

	switch {
	case value == "" && f.Changed(Flag): // usually an unset variable, with which the command would act on another cluster
		return nil, false, errors.New("--" + Flag + " is empty")
	case value == "":
		return nil, false, nil
	case f.Changed("api-url"), f.Changed("token-file"):
		return nil, false, fmt.Errorf("context %s supplies the URL and the token; omit --api-url and --token-file, or --%s and $%s", value, Flag, Env)
	}

	all, err := All(valueOf(f, "kubeconfig"))

	// The command's flag adds to what a context has stored.
	if allowed, _ := f.GetBool(plaintext.Flag); allowed { // fails only if the command has no such flag
		for name, c := range all {
			c.AllowPlaintext = true
			all[name] = c
		}
	}

	// A kubeconfig's name may contain a comma or a wildcard.
	if c, ok := all[value]; ok {
		if c.Kube == nil && f.Changed("kubeconfig") {
			return nil, false, fmt.Errorf("context %s is a stored one, which has only an API; omit --kubeconfig", value)
		}

		return []Context{c}, false, nil
	}

	if err != nil {
		return nil, false, err
	}

	selected, err = expand(value, all)

	return selected, true, err
}

// expand returns the contexts that match a list of names and patterns. Each must match, so that a typo omits no cluster.
func expand(list string, all map[string]Context) (selected []Context, err error) {
	names := slices.Sorted(maps.Keys(all))
	patterns := strings.Split(list, ",")

	for _, pattern := range patterns {
		if !slices.ContainsFunc(names, func(name string) bool { return matches(pattern, name) }) {
			return nil, fmt.Errorf("no context matches %q; `fairlead context list` lists them", pattern)
		}
	}

	for _, name := range names {
		if slices.ContainsFunc(patterns, func(pattern string) bool { return matches(pattern, name) }) {
			selected = append(selected, all[name])
		}
	}

	return selected, nil
}

// matches is path.Match, except that a wildcard also matches a slash, which EKS has in its names.
func matches(pattern, name string) bool {
	hideSlashes := strings.NewReplacer("/", "\x00").Replace
	ok, _ := path.Match(hideSlashes(strings.TrimSpace(pattern)), hideSlashes(name)) // a malformed pattern matches nothing

	return ok
}

func loadingRules(file string) *clientcmd.ClientConfigLoadingRules {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = file

	return rules
}

func valueOf(f *pflag.FlagSet, name string) string {
	value, _ := f.GetString(name) // fails only if the command has no such flag

	return value
}
