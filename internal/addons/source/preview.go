package source

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"helm.sh/helm/v3/pkg/release"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/fetch"
)

// Preview renders both sides of an unmerged change as syncs would, with the cluster's version and APIs. The change
// is not trusted, and its readers may have no access to the cluster. So the render reads no Secret and no live object,
// and credentials go only where a merged definition sends them. A Preview is not safe for concurrent use.
type Preview struct {
	// Sources supplies the cluster's APIs, the credentials and the clients. Its Hash is not used.
	Sources *Sources
	// Merged holds the add-ons that are defined on the branch.
	Merged []*addons.Addon
	// Unknown collects a message for each input that the renders had to do without.
	Unknown []string

	// bases holds the remote bases that the merged definition fetches.
	bases []string
}

// Running renders a merged definition as the given revision of its release. If files is not nil, it replaces the
// repository of source.git.
func (p *Preview) Running(ctx context.Context, a *addons.Addon, files fs.FS, revision int) (Rendered, error) {
	install, err := p.render(ctx, a, files, nil, true)
	if err != nil || install.Release.Revision == 0 {
		return install, err
	}

	if revision > 1 {
		// Render the upgrade over the install, because many charts fail unless they can look up their own Secrets.
		install.Release.Revision = revision
		install.Input = render.Digest{}
	} else {
		// The release's own APIs were not served when it was installed.
		install.Own.APIs = definedAPIs(install.Set, nil)
	}

	return p.render(ctx, a, files, &install.Render, true)
}

// Next renders an unmerged definition as the sync after `running` would. running is nil for an install.
func (p *Preview) Next(ctx context.Context, a *addons.Addon, files fs.FS, running *storage.Render) (Rendered, error) {
	return p.render(ctx, a, files, running, false)
}

func (p *Preview) render(ctx context.Context, a *addons.Addon, files fs.FS, running *storage.Render, merged bool) (Rendered, error) {
	var known []storage.Render

	a = a.DeepCopy()
	if running != nil {
		known = append(known, *running)
		// #nosec G115 -- the revision comes from an int32
		a.Status = addons.AddonStatus{Adopted: true, AppliedHash: running.Content, ReleaseRevision: int32(running.Release.Revision)}
	}

	if err := p.withholdLogins(a, files != nil); err != nil {
		return Rendered{}, err
	}

	ctx = account.With(ctx, a)
	in := p.inputs(a, files, merged)
	loginErr := mostSevere(p.Sources.readCredentials(ctx, a, in), p.Sources.readChartLogins(ctx, a, in))

	s := p.Sources
	blind := blindfold{s.Cluster, p}
	s = &Sources{Charts: s.Charts, Git: s.Git, GitBase: s.GitBase, RemoteHosts: s.RemoteHosts, Cluster: blind, Renderer: blind, Hash: unkeyedHash}

	var r Rendered

	err := in.read(ctx, &a.Spec, new(Offline).readData)
	if err == nil {
		r, err = s.render(ctx, a, in, known)
	}

	if r.Partial != "" {
		p.miss("%s", r.Partial)
	}

	if err == nil {
		return r, nil
	}

	// A source that renders without its credentials did not need them.
	if loginErr != nil {
		p.miss("the API server cannot use the source's credentials: %v", redactError(loginErr, in.secrets))
	}

	for _, entry := range a.Spec.Source.IdentityLogins() {
		p.miss("%s", identitySkipped(entry))
	}

	return r, redactError(fmt.Errorf("%s: %w", describeSource(a), err), in.secrets)
}

func (p *Preview) inputs(a *addons.Addon, files fs.FS, merged bool) *inputs {
	in := &inputs{files: files}
	in.skip = func(field, kind, name string) { p.miss("%s: %s %s is not read", field, kind, name) }
	in.redact = func(name string, _ []byte) { p.miss("%s is not decrypted, so its values are placeholders", name) }

	// A kustomization can name any repository on the host that the credentials are for.
	in.mayLogIn = func(address string) bool {
		if merged {
			p.bases = append(p.bases, address)
		}

		known := slices.Contains(p.bases, address)
		if !known && a.Spec.Source.Git.CredentialsSecretRef != nil {
			p.miss("no credentials are sent to the new remote base %s", fetch.Shown(repositoryURL(address)))
		}

		return known
	}

	return in
}

// login is one use of a Secret. The account decides in which namespace the Secret is found.
type login struct{ account, secret, repo string }

// withholdLogins removes the credentials from a that no merged definition sends to the same repository. It returns
// an error for a new local repository, which would be read with this process's permissions.
func (p *Preview) withholdLogins(a *addons.Addon, hasFiles bool) error {
	used := map[login]bool{}
	local := a.Spec.Source.Git != nil && !hasFiles && repositoryURL(p.url(a)).Host == ""

	for _, other := range p.Merged {
		local = local && (other.Spec.Source.Git == nil || p.url(other) != p.url(a))

		filterLogins(other, func(l login) bool {
			used[l] = true
			return true
		})
	}

	filterLogins(a, func(l login) bool {
		if isOwn := hasFiles && l.repo == a.Spec.Source.Git.Repo; !used[l] && !isOwn {
			p.miss("Secret %s is not sent to %s, because no merged definition sends it there; after the merge, a sync does", l.secret, l.repo)
		}

		return used[l]
	})

	if local {
		p.miss("%s is not read, because no merged definition uses that local repository", p.url(a))
		return fetch.Permanent("the source is not read")
	}

	return nil
}

func (p *Preview) url(a *addons.Addon) string {
	url, _ := p.Sources.repository(a.Spec.Source.Git.Repo) // the render reports the error
	return url
}

// filterLogins removes the references to credentials from a for which keep returns false.
func filterLogins(a *addons.Addon, keep func(login) bool) {
	drops := func(ref *addons.SecretRef, repo string) bool {
		return ref != nil && !keep(login{account.Name(a.Spec.ServiceAccountRef), ref.Name, strings.TrimRight(repo, "/")})
	}

	if helm := a.Spec.Source.Helm; helm != nil && drops(helm.CredentialsSecretRef, helm.Repo) {
		helm.CredentialsSecretRef = nil
	}

	if oci := a.Spec.Source.OCI; oci != nil && drops(oci.CredentialsSecretRef, oci.Repo) {
		oci.CredentialsSecretRef = nil
	}

	git := a.Spec.Source.Git
	if git != nil && drops(git.CredentialsSecretRef, git.Repo) {
		git.CredentialsSecretRef = nil
	}

	if git != nil && git.Dependencies != nil {
		git.Dependencies.Credentials = slices.DeleteFunc(git.Dependencies.Credentials, func(c addons.ChartCredentials) bool {
			return c.Provider == "" && drops(&c.SecretRef, c.Repo)
		})
	}
}

func (p *Preview) miss(format string, args ...any) {
	if message := fmt.Sprintf(format, args...); !slices.Contains(p.Unknown, message) {
		p.Unknown = append(p.Unknown, message)
	}
}

// blindfold is a Cluster with the real version and APIs, but without objects. As a Renderer, it notes each lookup of a
// chart, also if the chart then fails.
//
// It does not embed the cluster, so that a new method of Cluster cannot show real objects to a preview.
type blindfold struct {
	cluster Cluster
	preview *Preview
}

func (b blindfold) Capabilities(ctx context.Context) (caps render.Capabilities, partial string, err error) {
	return b.cluster.Capabilities(ctx)
}

func (b blindfold) Scope() manifest.Scope { return b.cluster.Scope() }

func (b blindfold) Refresh() { b.cluster.Refresh() }

func (blindfold) DeletedSecret(string, string) map[string]any { return nil }

func (blindfold) Lookup(context.Context, render.Question) (map[string]any, error) { return nil, nil }

func (blindfold) HelmRelease(context.Context, string, string) (*release.Release, error) {
	return nil, nil
}

func (b blindfold) Chart(ctx context.Context, archive []byte, req render.Request) (manifest.Set, []render.Answer, render.Digest, error) {
	if lookup := req.Lookup; lookup != nil {
		req.Lookup = func(ctx context.Context, q render.Question) (map[string]any, error) {
			b.preview.miss("the chart looks up %s, which is not read", strings.TrimSpace(q.Kind+" "+strings.Trim(q.Namespace+"/"+q.Name, "/")))
			return lookup(ctx, q)
		}
	}

	return b.preview.Sources.Renderer.Chart(ctx, archive, req)
}
