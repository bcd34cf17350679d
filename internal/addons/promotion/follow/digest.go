// Package follow reads what a cluster needs in order to follow another one, or to be followed: the digests of
// an add-on's inputs and rendered fields, and the state of the branches.
package follow

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/kustomize/api/konfig"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/pkg/fileutil"
)

// The digests are stored, and compared between clusters. The same inputs must give the same digests in every version.
const (
	// A larger manifest file, such as a vendored release, is one input instead of one for each field.
	maxSplitBytes = 32 << 10
	// A longer value cannot be guessed from its digest.
	maxGuessableBytes = 200
	// A map or list with a longer name is one input, because each of its fields would have a copy of the name.
	maxNameBytes = 1 << 10
	// maxPaths bounds the paths that are tried for one add-on.
	maxPaths = 50_000
)

var (
	// These find credentials that were committed in plain text, by the end of an input's name or by its value.
	credentialName  = regexp.MustCompile(`^Secret/|^file |secretGenerator|(?i:pass(word|wd|phrase)?|pwd?|pin|salt|secrets?|token|[a-z_-]key|credentials?|dsn|auth)(\.[^.]*)?$`)
	credentialValue = regexp.MustCompile(`(?i)(pass|secret|token|[a-z_-]key)\w*\\?["']?\s*[=:]|://[^/\s]*:[^/\s]*@`)

	manifestFile = regexp.MustCompile(`\.(ya?ml|json)$`)
)

// WithContent returns policy with the fields of content that decide what is rendered. The other fields, such as
// suspend and windows, decide when and how it is applied.
func WithContent(policy, content addons.AddonSpec) addons.AddonSpec {
	s, c := policy, content
	s.Source, s.Namespace, s.ReleaseName, s.HelmVersion, s.CRDs = c.Source, c.Namespace, c.ReleaseName, c.HelmVersion, c.CRDs
	s.Values, s.ValuesFrom, s.ValuesFiles, s.Parameters = c.Values, c.ValuesFrom, c.ValuesFiles, c.Parameters
	s.Patches, s.Images, s.Directory, s.Kustomize, s.Omit = c.Patches, c.Images, c.Directory, c.Kustomize, c.Omit
	s.Substitute, s.Decryption, s.IgnoreMissingValuesFiles = c.Substitute, c.Decryption, c.IgnoreMissingValuesFiles
	s.SkipHooks, s.CreateNamespace, s.NamespaceMetadata = c.SkipHooks, c.CreateNamespace, c.NamespaceMetadata
	return s
}

// ChartOf returns the name and version of spec's chart, or "" if it has no source.helm. For a version range it returns
// resolved, which is the revision of a release. It does so for source.oci too, or else returns what selects the artifact.
func ChartOf(spec *addons.AddonSpec, resolved string) string {
	if oci := spec.Source.OCI; oci != nil {
		if _, digest := addons.SplitArtifact(resolved); digest != "" {
			return resolved
		}

		return oci.Reference()
	}

	helm := spec.Source.Helm
	if helm == nil {
		return ""
	}

	if _, isRange := promotion.RangeOf(&spec.Source); isRange && resolved != "" {
		return resolved
	}
	return path.Base(helm.Chart) + "-" + helm.Version
}

// Source is an add-on's definition and files.
type Source struct {
	Inputs promotion.Inputs
	// Commit is the commit of source.git, if there is one.
	Commit string
	// Chart is the result of ChartOf.
	Chart string
	// Credentials has the values and variables that look like credentials. A template may put them into any field.
	Credentials []string
}

// Inputs returns the digests of an add-on's definition and, unless files is nil, of its files in source.git or source.oci.
// resolved is as for ChartOf.
//
// An input is named by what it sets, not by its file, so that clusters with their own files can be compared. Inputs
// does not render, decrypt or substitute. It therefore works for content that is broken, and never sees the plain text
// of a SOPS file or a referenced Secret. It fails only if ctx ends.
func Inputs(ctx context.Context, spec *addons.AddonSpec, resolved string, files fs.FS) (Source, error) {
	d := newDigester(ctx, files)
	d.sourceFiles(spec)
	d.definition(spec, resolved)
	d.Chart = ChartOf(spec, resolved)

	// CompareEdits omits this input, because it reads the files on both sides. A tag is only a name for the digest.
	if oci := spec.Source.OCI; oci != nil {
		d.add(promotion.ArtifactInput, oci.At(resolved).Reference())
	}

	return d.Source, ctx.Err()
}

func newDigester(ctx context.Context, files fs.FS) *digester {
	return &digester{
		ctx: ctx, files: files, Source: Source{Inputs: promotion.Inputs{}},
		visited: map[string]bool{}, layers: map[string][]string{}, budget: fileutil.LargeYAML.Budget(),
	}
}

type digester struct {
	Source

	ctx     context.Context // stored for the duration of one call of Inputs
	files   fs.FS
	visited map[string]bool
	// layers has what each values document has set a value to, in order.
	layers map[string][]string
	// budget is shared by all texts, because Inputs and layers grow with each.
	budget *fileutil.YAMLBudget
	// exact is for a comparison within one process. No digest is then narrowed, and a chart's own values are one of its files.
	exact bool
}

// sourceFiles adds the files in source.git or source.oci. Values are read in Helm's order, in which the last one wins.
func (d *digester) sourceFiles(spec *addons.AddonSpec) {
	if _, hasFiles := spec.Source.Folder(); !hasFiles || d.files == nil {
		return
	}

	for _, name := range spec.ValuesFiles {
		d.visited[path.Clean(name)] = true
	}

	d.source(spec)

	read := func(name string) []byte {
		data, _ := folder.ReadFile(d.ctx, d.files, name) // a missing file has no values
		return data
	}

	// A render refuses values files that exceed the limit together, so none of them is worth decoding.
	trial := fileutil.ValuesYAML.Budget()
	exceeds := func(name string) bool { return errors.Is(trial.Read(read(name)).Err, fileutil.ErrYAMLLimit) }
	tooLarge := slices.ContainsFunc(spec.ValuesFiles, exceeds)

	for _, name := range spec.ValuesFiles {
		if tooLarge {
			d.add("values", string(read(name)))
		} else {
			d.values(read(name))
		}
	}
}

func (d *digester) definition(spec *addons.AddonSpec, resolved string) {
	if helm := spec.Source.Helm; helm != nil {
		name := path.Base(helm.Chart)
		d.add(promotion.ChartInput+name, strings.TrimPrefix(strings.TrimPrefix(ChartOf(spec, resolved), name+"-"), "v"))
		d.add("helm.repo", helm.Repo)
		d.add(promotion.ChartDigestInput, helm.Digest+helm.VersionMetadata)
	}
	d.values([]byte(spec.Values))
	for _, p := range spec.Parameters {
		d.tree("values."+p.Name, p.Value)
	}
	// A git source counts by its files, not by where they are stored.
	rest := WithContent(addons.AddonSpec{}, *spec.WithoutWaivers())
	rest.Source, rest.Values, rest.Parameters = addons.AddonSource{}, "", nil
	data, _ := json.Marshal(rest) // the spec was decoded from JSON
	// The API server adds this default.
	data = bytes.ReplaceAll(data, []byte(`,"key":"values.yaml"`), nil)
	for _, document := range d.parse(data) {
		d.tree("spec", document)
	}
}

func (d *digester) values(data []byte) {
	for _, document := range d.parse(data) {
		d.tree("values", document)
	}
}

func (d *digester) source(spec *addons.AddonSpec) {
	dir, _ := spec.Source.Folder()
	if dir != "" && folder.IsChart(d.files, dir) {
		chart, _ := folder.Chart(d.ctx, d.files, dir) // a chart that cannot be read has no files
		if !d.exact {
			d.values(chart["values.yaml"])
			delete(chart, "values.yaml")
		}

		for name, data := range chart {
			d.add(promotion.ChartFileInput+name, string(data))
		}
		dir = spec.Source.Manifests()
	}
	if dir == "" {
		return
	}
	selection := cmp.Or(spec.Directory, &addons.Directory{})
	d.visit(path.Clean(dir), selection.Recurse || len(selection.Include) > 0 || spec.Kustomize != nil)
	for _, component := range cmp.Or(spec.Kustomize, &addons.Kustomize{}).Components {
		d.visit(path.Join(dir, component), true)
	}
}

// visit adds a file, a kustomization with all that it refers to, or the manifests in a folder.
func (d *digester) visit(name string, recurse bool) {
	if d.visited[name] || len(d.visited) > maxPaths {
		return
	}
	d.visited[name] = true
	switch info, err := fs.Lstat(d.files, name); {
	case err != nil: // the path may lead through a link, which reading a file follows
		d.file(name)
		d.folder(name, recurse)
	case info.Mode()&fs.ModeSymlink != 0:
		target, _ := fs.ReadLink(d.files, name) // an unreadable link leads to its own folder
		d.visit(path.Join(path.Dir(name), target), recurse)
	case info.IsDir():
		d.folder(name, recurse)
	default:
		d.file(name)
	}
}

func (d *digester) folder(dir string, recurse bool) {
	for _, name := range konfig.RecognizedKustomizationFileNames() {
		documents := d.file(path.Join(dir, name))
		if documents == nil {
			continue
		}
		// Many fields of a kustomization name files, some as key=file, so every string that is a path counts.
		leaves("", documents, func(_ string, value any) {
			text, _ := value.(string)
			d.visit(path.Join(dir, text[strings.LastIndex(text, "=")+1:]), true)
		})
		d.visit(path.Join(dir, "charts"), true)
		return
	}
	entries, _ := fs.ReadDir(d.files, dir) // a folder that cannot be read has no files
	for _, e := range entries {
		if e.IsDir() && recurse || !e.IsDir() && manifestFile.MatchString(e.Name()) {
			d.visit(path.Join(dir, e.Name()), recurse)
		}
	}
}

// file adds the fields of the objects in a file, or else the file as a whole. It returns the file's documents.
func (d *digester) file(name string) []any {
	data, err := folder.ReadFile(d.ctx, d.files, name)
	if err != nil {
		return nil
	}
	documents := []any{string(data)}
	if len(data) <= maxSplitBytes {
		documents = d.parse(data)
	}
	for _, document := range documents {
		object, isObject := document.(map[string]any)
		metadata, _ := object["metadata"].(map[string]any)
		switch {
		case !isObject:
			d.add("file "+path.Base(name), string(data))
		case metadata["name"] != nil:
			d.tree(fmt.Sprint(object["kind"], "/", metadata["name"]), object)
		default:
			d.tree(path.Base(name), object)
		}
	}
	return documents
}

func (d *digester) tree(root string, document any) {
	values := map[string]string{}
	leaves(root, document, func(name string, value any) {
		text, _ := json.Marshal(value) // the value was decoded from JSON
		d.add(name, string(text))

		if strings.HasPrefix(name, promotion.ValuesInput) {
			values[name] = string(text)
		}

		templated := strings.HasPrefix(name, promotion.ValuesInput) || strings.HasPrefix(name, "spec.substitute.")
		if templated && looksLikeCredential(name, string(text)) && value != "" {
			d.Credentials = append(d.Credentials, fmt.Sprint(value))
		}
	})

	// An override that restores an earlier layer's value would add no digest, and so hide that it overrides another.
	for name, text := range values {
		if earlier := d.layers[name]; slices.Contains(earlier, text) && earlier[len(earlier)-1] != text {
			d.add(name, text+" again")
		}
		d.layers[name] = append(d.layers[name], text)
	}
}

func (d *digester) add(name, value string) {
	digest := digestOf(name, value)
	if !d.exact && looksLikeCredential(name, value) {
		digest = digest.Narrowed()
	}
	d.Inputs[digest] = name
}

func digestOf(name, value string) promotion.Digest {
	nameSum := sha256.Sum256([]byte(name))
	valueSum := sha256.Sum256([]byte(name + "\x00" + value))
	return promotion.Digest(binary.BigEndian.Uint64(append(nameSum[:4], valueSum[:4]...)))
}

// looksLikeCredential reports whether a value may be a password that a full digest would let a reader guess.
func looksLikeCredential(name, value string) bool {
	guessable := len(value) <= maxGuessableBytes && !strings.Contains(value, "ENC[") && value != "true" && value != "false"
	return guessable && (credentialName.MatchString(name) || credentialValue.MatchString(value))
}

// parse returns the YAML documents in data. YAML that is invalid or past the budget is one document, a string.
func (d *digester) parse(data []byte) (documents []any) {
	var checked []fileutil.CheckedYAML

	// The reader also splits where a YAML parser would not, so its results are measured instead of the whole text.
	for reader := yaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(data))); ; {
		text, err := reader.Read()
		if errors.Is(err, io.EOF) {
			break
		}

		c := d.budget.Read(bytes.Clone(text))
		if err != nil || c.Err != nil {
			return []any{string(data)}
		}

		checked = append(checked, c)
	}

	for _, c := range checked {
		var document any
		if c.Unmarshal(&document) != nil {
			return []any{string(data)}
		}

		if document != nil {
			documents = append(documents, document)
		}
	}

	return documents
}

// leaves calls visit with the name of each scalar in a document. The elements of a list are not named by position
// if that can be avoided, so that an element that only one cluster has does not rename the others.
func leaves(name string, node any, visit func(name string, value any)) {
	if len(name) > maxNameBytes {
		visit(name, node)
		return
	}

	switch node := node.(type) {
	case map[string]any:
		if len(node) == 0 {
			visit(name, node)
		}

		// The order decides which files of a kustomization fit into the budget.
		for _, key := range slices.Sorted(maps.Keys(node)) {
			leaves(name+"."+key, node[key], visit)
		}
	case []any:
		var order []any
		for i, child := range node {
			object, isObject := child.(map[string]any)
			if !isObject {
				leaves(name, child, visit)
				order = append(order, child)
				continue
			}
			key, _ := object["name"].(string)
			key = cmp.Or(key, strconv.Itoa(i))
			leaves(name+"."+key, object, visit)
			order = append(order, key)
		}
		visit(name, order)
	default:
		visit(name, node)
	}
}
