package charts

import (
	"errors"
	"io"
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/charts/registrytest"
)

func textLayer(kind, text string) registrytest.Layer {
	return registrytest.Layer{MediaType: "text/" + kind, Data: []byte(text)}
}

// describeArtifact returns the tag, digest and layer that a source selects, or the error.
func describeArtifact(t *testing.T, f *Fetcher, from addons.OCISource) string {
	t.Helper()

	found, err := f.Artifact(t.Context(), &from, nil)
	if err != nil {
		return err.Error()
	}

	layer, err := io.ReadAll(found.Layer.Reader())
	must(t, errors.Join(err, found.Layer.Close()))

	return addons.ArtifactRevision(found.Tag, found.Digest) + " " + string(layer)
}

func TestAnArtifactIsSelectedAsByFlux(t *testing.T) {
	r := registrytest.Serve(t)
	f, _ := newFetcher(t)
	digests := map[string]string{}

	for _, tag := range []string{"latest", "6", "6.0.0", "v6.1.0", "6.2.0-rc.1", "7.0.0"} {
		digests[tag] = r.Push(t, tag, textLayer("a", tag))
	}

	tagged := func(tag string) string { return tag + "@" + digests[tag] + " " + tag }
	both := r.Push(t, "both", textLayer("a", "first"), textLayer("b", "second"), textLayer("b", "third"))

	for name, test := range map[string]struct {
		from addons.OCISource
		want string
	}{
		"the default":                {addons.OCISource{}, tagged("latest")},
		"a tag that reads as range":  {addons.OCISource{Tag: "6"}, tagged("6")},
		"a range as the tag":         {addons.OCISource{Tag: "6.x"}, errNoArtifact.Error()},
		"a range before a tag":       {addons.OCISource{Tag: "7.0.0", Semver: "6.x"}, tagged("v6.1.0")},
		"an exact version":           {addons.OCISource{Semver: "6.1.0"}, tagged("v6.1.0")},
		"a digest before a range":    {addons.OCISource{Semver: "6.x", Digest: digests["7.0.0"]}, digests["7.0.0"] + " 7.0.0"},
		"a range without a match":    {addons.OCISource{Semver: "8.x"}, `no version matches "8.x": the repository has 7.0.0, 6.2.0-rc.1, v6.1.0, 6.0.0`},
		"several layers":             {addons.OCISource{Tag: "both"}, `the artifact has 3 layers: set oci.mediaType to one of ["text/a" "text/b" "text/b"]`},
		"the first layer of a type":  {addons.OCISource{Tag: "both", MediaType: "text/b"}, "both@" + both + " second"},
		"a type that no layer has":   {addons.OCISource{MediaType: "text/b"}, `no layer of type "text/b": set oci.mediaType to one of ["text/a"]`},
		"a digest that is not there": {addons.OCISource{Digest: digest([]byte("other"))}, errNoArtifact.Error()},
	} {
		test.from.Repo = r.Repo
		if got := describeArtifact(t, f, test.from); !strings.HasSuffix(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestACachedArtifactOutlastsItsRegistryOnlyByDigest(t *testing.T) {
	r := registrytest.Serve(t)
	f, _ := newFetcher(t)
	pinned := addons.OCISource{Repo: r.Repo, Digest: r.Push(t, "latest", textLayer("a", "files"))}
	tagged := addons.OCISource{Repo: r.Repo}

	describeArtifact(t, f, tagged)

	restarted := &Fetcher{Dir: f.Dir, Transport: f.Transport}
	if got := describeArtifact(t, restarted, tagged); r.Downloads.Load() != 1 {
		t.Errorf("got %q after %d downloads, want 1", got, r.Downloads.Load())
	}

	r.Password.Store(new("required"))

	if got := describeArtifact(t, restarted, pinned); !strings.Contains(got, "401") {
		t.Errorf("without the login, got %q, want a refusal", got)
	}

	r.Close()

	if got, want := describeArtifact(t, restarted, pinned), pinned.Digest+" files"; got != want {
		t.Errorf("during an outage, the digest gives %q, want %q", got, want)
	}

	if _, err := restarted.Artifact(t.Context(), &tagged, nil); !errors.Is(err, ErrTemporary) {
		t.Errorf("during an outage, the tag gives error %v, want a temporary one", err)
	}
}
