package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/pkg/fetch"
)

// Artifact returns the files and the revision of an add-on's source.oci, which it fetches with the add-on's credentials.
// If revision is that of an artifact, it replaces the source's own choice. Errors have secrets redacted.
func (s *Sources) Artifact(ctx context.Context, a *addons.Addon, revision string) (_ fs.FS, resolved string, _ error) {
	ctx = account.With(ctx, a)
	in := &inputs{}

	if err := mostSevere(s.readCredentials(ctx, a, in), s.addIdentity(a, in)); err != nil {
		return nil, "", redactError(err, in.secrets)
	}

	c, err := fetchArtifact(ctx, s.Charts, a.Spec.Source.OCI.At(revision), in.credentials)

	// A digest resolves without its tag.
	if _, digest := addons.SplitArtifact(revision); digest == "" {
		revision = c.revision
	}

	return c.files, revision, redactError(err, in.secrets)
}

// fetchArtifact downloads an artifact, or reads it from the cache, and unpacks it.
func fetchArtifact(ctx context.Context, fetcher *charts.Fetcher, from *addons.OCISource, login *fetch.Credentials) (checkout, error) {
	if fetcher == nil {
		return checkout{}, fmt.Errorf("fetch the artifact: %w", ErrNoNetwork)
	}

	found, err := fetcher.Artifact(ctx, from, login)
	if err != nil {
		return checkout{}, err
	}

	files, err := folder.Unpack(found.Layer.Reader())
	if err := errors.Join(err, found.Layer.Close()); err != nil {
		return checkout{}, fetch.Permanent("unpack the artifact %s: %w", found.Digest, err)
	}

	revision := addons.ArtifactRevision(found.Tag, found.Digest)

	return checkout{files: files, revision: revision, version: cmp.Or(found.Tag, found.Digest), digest: found.Digest}, nil
}

// updateArtifactRevision gives a reused render the revision of c, if either comes from an artifact. A commit that does not
// affect an add-on leaves its revision as it is, but a following cluster needs to know which artifact has been reached.
func (r *Rendered) updateArtifactRevision(c checkout) {
	_, stored := addons.SplitArtifact(r.Revision)
	_, current := addons.SplitArtifact(c.revision)

	if stored+current == "" || r.Revision == c.revision {
		return
	}

	r.Revision = c.revision
	r.Version = c.version
	r.Digest = c.digest
	r.Known = -1
}
