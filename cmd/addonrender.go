package cmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/pflag"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/addons/checker"
	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/git/giturl"
	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/sops"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/text"
)

// sourceFlags configure the commands that render definitions without a cluster.
type sourceFlags struct {
	remoteHosts []string
	gitBaseURL  string
	ageKeyFile  string
	keyService  string
	showSecrets bool
}

func (s *sourceFlags) addFlags(f *pflag.FlagSet) {
	f.StringSliceVar(&s.remoteHosts, "allow-remote-hosts", nil, "`hosts` from which kustomizations may fetch bases and files, such as github.com or *.example.com")
	f.StringVar(&s.ageKeyFile, "age-key-file", "", "`file` with age identities that decrypt SOPS files (default: $SOPS_AGE_KEY_FILE, and $SOPS_AGE_KEY)")
	f.StringVar(&s.keyService, "sops-key-service", "", "`address` of a sops keyservice for decryption.keyService: unix:///path or tcp://127.0.0.1:port")
	f.StringVar(&s.gitBaseURL, "git-base-url", giturl.DefaultBase, "base `URL` for git repositories written as owner/name, as on the worker")
	f.BoolVar(&s.showSecrets, "show-secrets", false, "print decrypted values instead of masking them")
	isolate.AddFlags(f)
}

// offline returns a renderer, and a function that removes its temporary files.
func (s *sourceFlags) offline(cacheDir string, caps render.Capabilities) (_ *source.Offline, cleanup func(), err error) {
	keys := []byte(os.Getenv("SOPS_AGE_KEY"))
	if file := cmp.Or(s.ageKeyFile, os.Getenv("SOPS_AGE_KEY_FILE")); file != "" {
		text, err := os.ReadFile(file) // #nosec G304 G703 -- the user names the file
		if err != nil {
			return nil, nil, fmt.Errorf("read the age keys: %w", err)
		}
		keys = append(append(keys, '\n'), text...)
	}

	var keyService *sops.ServiceClient
	if s.keyService != "" {
		if keyService, err = sops.NewServiceClient(s.keyService); err != nil {
			return nil, nil, fmt.Errorf("--sops-key-service: %w", err)
		}
	}
	temporary, err := os.MkdirTemp("", "fairlead-git-")
	if err != nil {
		return nil, nil, err
	}
	if cacheDir == "" {
		cache, _ := os.UserCacheDir() // without a user cache directory, charts are cached for this run only
		cacheDir = filepath.Join(cmp.Or(cache, temporary), "fairlead", "charts")
	}
	return &source.Offline{
		Charts: &charts.Fetcher{Dir: cacheDir}, Git: &git.Reader{Dir: temporary, BaseURL: s.gitBaseURL}, RemoteHosts: s.remoteHosts,
		Capabilities: caps, AgeKeys: keys, KeyService: keyService, ShowSecrets: s.showSecrets, ShowWarnings: true,
	}, func() { _ = os.RemoveAll(temporary) }, nil
}

func (r *renderOptions) runDefinition(ctx context.Context, out, errs io.Writer) error {
	content, err := os.ReadFile(r.file)
	if err != nil {
		return fmt.Errorf("-f: %w", err)
	}

	d, err := r.resolve(content)
	if err != nil {
		return err
	}

	warn := func(format string, args ...any) {
		_, _ = fmt.Fprintln(errs, "warning:", text.Printable(fmt.Sprintf(format, args...)))
	}

	rendered, err := r.renderAddon(ctx, d.Addon(), content, warn)
	if err != nil {
		return fmt.Errorf("%s: %w", r.file, err)
	}
	_, err = io.WriteString(out, rendered)
	return err
}

// resolve returns a definition as --cluster gets it. That cluster's entry completes the capabilities in r.
func (r *renderOptions) resolve(content []byte) (*definition.Definition, error) {
	t, err := definition.ParseTemplate(r.file, content)
	if err != nil {
		return nil, err
	}

	if r.cluster == "" {
		return t.Resolve(nil, "", nil)
	}

	// Outside a working copy, the path starts at the current directory.
	repo, _ := workingCopyOf(r.file)
	all := checker.ReadClusters(cmp.Or(repo, r.repo), r.clustersFile)

	if c := all.Find(r.cluster); c != nil {
		r.kubeVersion = cmp.Or(r.kubeVersion, c.KubeVersion)
		r.apiVersions = slices.Concat(c.APIVersions, r.apiVersions)
	}

	d, err := t.Resolve(all, r.cluster, nil)
	if errors.Is(err, definition.ErrNotSelected) {
		return nil, fmt.Errorf("%s does not select cluster %s", r.file, r.cluster)
	}

	return d, cmp.Or(err, t.CheckLists(all, r.cluster, nil))
}

// warner prints a warning that does not stop the render.
type warner func(format string, args ...any)

// renderAddon renders a, which was resolved from the text `written`.
func (r *renderOptions) renderAddon(ctx context.Context, a *addons.Addon, written []byte, warn warner) (string, error) {
	caps, err := render.Offline(r.kubeVersion, r.apiVersions)
	if err != nil {
		return "", fmt.Errorf("--%s: %w", flagKubeVersion, err)
	}
	offline, cleanup, err := r.sources.offline(r.cacheDir, caps)
	if err != nil {
		return "", err
	}
	defer cleanup()
	offline.Lenient = true
	var repository fs.FS
	if from := a.Spec.Source.Git; from != nil {
		if repository, err = r.repository(ctx, from, offline.Git, warn); err != nil {
			return "", err
		}
	}
	a.Spec.SkipSchemaValidation = a.Spec.SkipSchemaValidation || r.skipSchema
	a.Spec.HelmVersion = cmp.Or(r.helmVersion, a.Spec.HelmVersion)
	output, err := offline.Render(ctx, a, repository)
	for _, warning := range slices.Concat(output.Warnings, checker.PlaceholderWarnings(written, output.Set)) {
		warn("%s", warning)
	}
	if from := a.Spec.Source.Helm; from != nil {
		warnCredentialsSkipped("helm", from.CredentialsSecretRef, warn)
	}
	text, printErr := output.Text(r.withHooks)
	return text, errors.Join(err, printErr)
}

func warnCredentialsSkipped(field string, ref *addons.SecretRef, warn warner) {
	if ref != nil {
		warn("%s.credentialsSecretRef: Secret %s is skipped: rendering without a cluster; trying without credentials", field, ref.Name)
	}
}
