package importer

import (
	"maps"
	"path"
	"slices"
	"strings"
)

// anyGenerator is the catalog's key for all ArtifactGenerators, which are looked up by what they create.
var anyGenerator = ref{kind: "ArtifactGenerator"}

type generatorSpec struct {
	Sources []struct {
		fluxRef
		Alias string `json:"alias"`
	} `json:"sources"`
	Artifacts []struct {
		Name string         `json:"name"`
		Copy []artifactCopy `json:"copy"`
	} `json:"artifacts"`
}

type artifactCopy struct {
	From     string   `json:"from"`
	To       string   `json:"to"`
	Exclude  []string `json:"exclude"`
	Strategy string   `json:"strategy"`
}

// artifact traces a folder in a Flux ExternalArtifact back to its source in git. It refuses the app unless an
// ArtifactGenerator creates the artifact as a plain copy from one GitRepository.
func (im *importer) artifact(a *app, artifact ref, folder string) (repository, bool) {
	for _, o := range im.generators(a, artifact.namespace) {
		var spec generatorSpec
		(&app{}).decode(o, &spec)
		for _, candidate := range spec.Artifacts {
			if candidate.Name != artifact.name {
				continue
			}
			alias, top, _ := strings.Cut(commonOrigin(candidate.Copy), "/")
			for _, source := range spec.Sources {
				if "@"+source.Alias == alias {
					r, ok := im.fluxRepository(a, source.resolve(artifact.namespace), path.Join(top, folder))
					r.top = r.top.join(top)
					return r, ok
				}
			}
			a.refuse("%s is not a plain copy of folders of one GitRepository", artifact)
			return repository{}, false
		}
	}
	a.refuse("no ArtifactGenerator creates %s", artifact)
	return repository{}, false
}

// generators returns the ArtifactGenerators of a namespace, in order of preference. Those in the cluster come
// first. Next come those deployed by the root app, which is the topmost ancestor of `a`, or by any of its
// descendants. Those in the scanned files come last, starting with the one nearest to the root app's file.
func (im *importer) generators(a *app, namespace string) []object {
	var all []object
	if im.live != nil {
		all = slices.Collect(maps.Values(im.live.objects))
	}
	for _, o := range im.catalog.deployed[anyGenerator] {
		if o.owner.root() == a.root() {
			all = append(all, o)
		}
	}
	files, from := slices.Clone(im.catalog.written[anyGenerator]), a.root().object.file
	slices.SortStableFunc(files, func(x, y object) int { return from.nearness(y.file) - from.nearness(x.file) })
	return slices.DeleteFunc(append(all, files...), func(o object) bool {
		return o.GetKind() != anyGenerator.kind || o.GetNamespace() != namespace && o.GetNamespace() != ""
	})
}

// commonOrigin returns the source folder that corresponds to the root of the artifact, as @alias/path. All the
// copy operations must agree on that folder. It returns "" if they rearrange or filter files.
func commonOrigin(copies []artifactCopy) (origin string) {
	for _, c := range copies {
		from, to := strings.TrimSuffix(strings.TrimSuffix(c.From, "**"), "/"), strings.TrimPrefix(c.To, "@artifact")
		if from == c.From && strings.HasSuffix(to, "/") { // the file or folder itself is copied, and keeps its name
			to += path.Base(from)
		}
		top, aligned := strings.CutSuffix(from, strings.TrimSuffix(to, "/"))
		if !aligned || len(c.Exclude) > 0 || c.Strategy == "Extract" || strings.ContainsAny(from, "*?[{") || origin != "" && origin != top {
			return ""
		}
		origin = top
	}
	return origin
}
