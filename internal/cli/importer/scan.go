package importer

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/activities/addon/manifest"
)

const (
	chartFile = "Chart.yaml"
	// maxScanned is the size in bytes of the largest file that is searched for apps. An app is an Argo CD
	// Application or ApplicationSet, or a Flux Kustomization or HelmRelease.
	maxScanned = 32 << 20
)

var (
	relevantKind = regexp.MustCompile(`toolkit\.fluxcd\.io/|extensions\.fluxcd\.io/|argoproj\.io/v1|kind"?:\s*["']?(ConfigMap|Secret)\b`)
	definesApp   = regexp.MustCompile(`(?m)^(kind:\s*["']?(Application|ApplicationSet|HelmRelease)["']?\s*$|apiVersion:\s*["']?kustomize\.toolkit\.fluxcd\.io/)`)
	manifestName = regexp.MustCompile(`\.(ya?ml|json)$|(^|/)Kustomization$`)
)

// scan holds the results of searching the input files, before any chart or kustomization is rendered.
type scan struct {
	objects []object
	// includes maps a file or folder to the kustomizations that list it.
	includes map[location][]location
	// charts are the Chart.yaml files of the charts that may render apps.
	charts []location
	// appFiles are the files that appear to define an app. unreadable holds the errors of those that cannot be
	// parsed.
	appFiles   []location
	unreadable map[location]error
	// noDigests is set if Flux is configured not to add digests to chart versions.
	noDigests bool
}

// readFiles reads the paths that were passed with -f (--filename). For a path in a git working copy, it scans the
// whole working copy, because any file there may define an app's repositories, its variables or the parent apps
// that deploy it.
func (im *importer) readFiles(stdin io.Reader) error {
	im.scan = scan{includes: map[location][]location{}, unreadable: map[location]error{}}
	for _, name := range im.files {
		if err := im.readArgument(name, stdin); err != nil {
			return fmt.Errorf("-f %s: %w", name, err)
		}
	}
	return nil
}

func (im *importer) readArgument(name string, stdin io.Reader) error {
	if name == "-" {
		return im.readAlone(location{path: "standard input"}, stdin)
	}
	name, err := filepath.Abs(name)
	if err == nil {
		name, err = filepath.EvalSymlinks(name)
	}
	if err != nil {
		return err
	}
	info, err := os.Stat(name)
	if err != nil {
		return err
	}
	top := workingCopy(name)
	if top == "" && !info.IsDir() {
		text, err := os.ReadFile(name) // #nosec G304 -- named on the command line
		if err != nil {
			return err
		}
		return im.readAlone(location{path: filepath.Base(name)}, strings.NewReader(string(text)))
	}
	c, err := im.checkout(cmp.Or(top, name))
	if err != nil {
		return err
	}
	relative, err := filepath.Rel(c.dir, name)
	im.wanted = append(im.wanted, location{c, filepath.ToSlash(relative)})
	return err
}

// readAlone reads manifests from standard input or from a file outside any git working copy, such as the output of
// kubectl get.
func (im *importer) readAlone(file location, r io.Reader) error {
	text, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	im.wanted = append(im.wanted, file)
	return im.scan.parse(file, text)
}

// checkout returns the checkout (a git working copy or a plain directory) at dir, and scans it on first use.
func (im *importer) checkout(dir string) (*checkout, error) {
	if i := slices.IndexFunc(im.checkouts, func(c *checkout) bool { return c.dir == dir }); i >= 0 {
		return im.checkouts[i], nil
	}
	c := openCheckout(dir)
	im.checkouts = append(im.checkouts, c)
	return c, fs.WalkDir(c.files, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && (strings.HasPrefix(entry.Name(), ".") || entry.Name() == "node_modules"):
			return fs.SkipDir
		case !entry.Type().IsRegular() || !manifestName.MatchString(name):
			return nil
		}
		if info, err := entry.Info(); err != nil || info.Size() > maxScanned {
			return err
		}
		text, err := fs.ReadFile(c.files, name)
		im.scan.add(location{c, name}, text)
		return err
	})
}

func (s *scan) add(file location, text []byte) {
	s.noDigests = s.noDigests || strings.Contains(string(text), "DisableChartDigestTracking=true")
	if isKustomization(file.path) {
		s.addIncludes(file, text)
	} else {
		s.addManifest(file, text)
	}
}

func (s *scan) addManifest(file location, text []byte) {
	hasApp := definesApp.Match(text) && relevantKind.Match(text)
	if hasApp {
		s.appFiles = append(s.appFiles, file)
	}
	switch chart, isTemplate := chartOf(file); {
	case isTemplate && hasApp:
		s.charts = appendNew(s.charts, chart)
	case path.Base(file.path) == chartFile && strings.Contains(string(text), appsChart):
		s.charts = appendNew(s.charts, file)
	case !isTemplate && relevantKind.Match(text):
		if err := s.parse(file, text); err != nil && hasApp {
			s.unreadable[file] = err
		}
	}
}

func (s *scan) parse(file location, text []byte) error {
	objects, err := manifest.ParseHelm(file.path, string(text))
	for _, o := range objects {
		s.objects = append(s.objects, object{Unstructured: o.Unstructured, file: file})
	}
	return err
}

func (s *scan) addIncludes(file location, text []byte) {
	var k struct {
		Resources, Bases, Components []string
		PatchesStrategicMerge        []string
		Patches                      []struct{ Path string }
	}
	_ = yaml.Unmarshal(text, &k) // if the file is malformed and an app uses it, kustomize reports the error later
	names := slices.Concat(k.Resources, k.Bases, k.Components, k.PatchesStrategicMerge)
	for _, patch := range k.Patches {
		if patch.Path != "" {
			names = append(names, patch.Path)
		}
	}
	for _, name := range names {
		included := file.dir().join(name)
		s.includes[included] = append(s.includes[included], file)
	}
}

// outermost returns the top-level kustomizations that include file, directly or indirectly. If no kustomization
// includes file, it returns file itself. It skips the files in seen, and adds those that it visits.
func (s *scan) outermost(file location, seen map[location]bool) (all []location) {
	if seen[file] {
		return nil
	}
	seen[file] = true
	including := s.includes[file]
	if isKustomization(file.path) {
		including = s.includes[file.dir()]
	}
	if len(including) == 0 {
		return []location{file}
	}
	for _, kustomization := range including {
		all = append(all, s.outermost(kustomization, seen)...)
	}
	return all
}

func isKustomization(name string) bool {
	return slices.Contains(konfig.RecognizedKustomizationFileNames(), path.Base(name))
}

func hasKustomization(dir location) bool {
	return slices.ContainsFunc(konfig.RecognizedKustomizationFileNames(), func(name string) bool { return dir.join(name).exists() })
}

// chartOf reports whether the file is in the templates folder of a Helm chart, and returns that chart's
// Chart.yaml.
func chartOf(file location) (location, bool) {
	for dir := file.dir(); dir.path != "."; dir = dir.dir() {
		if chart := dir.dir().join(chartFile); path.Base(dir.path) == "templates" && chart.exists() {
			return chart, true
		}
	}
	return location{}, false
}
