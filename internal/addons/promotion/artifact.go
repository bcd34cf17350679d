package promotion

import addons "example.com/fairlead/api/addons/v1alpha1"

// This file has what the judge needs for source.oci. An artifact's files are compared like those of a commit, and its
// revision is recorded where a chart's is.

// artifactOf returns the digest in a revision, or "" if that is not an artifact's.
func artifactOf(revision string) string {
	_, digest := addons.SplitArtifact(revision)

	return digest
}

// lacksArtifact reports whether release i has not run the change's artifact.
func (f *facts) lacksArtifact(i int) bool {
	digest := artifactOf(f.change.Chart)

	return digest != "" && digest != artifactOf(f.releases[i].Chart)
}

// tagHasMoved reports whether both clusters read one tag of one repository, and have got different artifacts. One of
// them then has yet to poll the registry. theirs must have content.
func (c Change) tagHasMoved(theirs *Addon) bool {
	if theirs.Files == nil || theirs.Files.Source.OCI == nil || theirs.Files.Source.OCI.Repo != c.ArtifactRepo {
		return false
	}

	ourTag, ourDigest := addons.SplitArtifact(c.Chart)
	theirTag, theirDigest := addons.SplitArtifact(theirs.Content.Chart)

	return ourTag != "" && ourTag == theirTag && ourDigest != theirDigest
}
