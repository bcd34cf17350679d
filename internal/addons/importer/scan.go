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

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/pkg/fileutil"
)

const (
	chartFile = "Chart.yaml"
	// maxScanned is the size in bytes of the largest file that is searched for apps. An app is an Argo CD
	// Application or ApplicationSet, or a Flux Kustomization or HelmRelease.
	maxScanned = 32 << 20
)

var (
	relevantKind = regexp.MustCompile(`toolkit\.fluxcd\.io/|extensions\.fluxcd\.io/|argoproj\.io/v1|kind"?:\s*["']?(ConfigMap|Secret)\b`)
	fluxVersion  = regexp.MustCompile(`apiVersion"?:\s*["']?(kustomize|helm)\.toolkit\.fluxcd\.io/`)
	fluxDocument = regexp.MustCompile(`(?m)^apiVersion:\s*["']?kustomize\.toolkit\.fluxcd\.io/`)
	argoVersion  = regexp.MustCompile(`apiVersion"?:\s*["']?argoproj\.io/`)
	argoKind     = regexp.MustCompile(`kind"?:\s*["']?Application(Set)?\b`)
	manifestName = regexp.MustCompile(`\.(ya?ml|json)$|(^|/)Kustomization$`)
)

// scan holds the results of searching the input files, before any chart or kustomization is rendered.
type scan struct {
	objects []object
	byFile  map[location][]object
	// includes maps a file or folder to the kustomizations that list it.
	includes map[location][]location
	// charts are the Chart.yaml files of the charts that may render apps.
	charts []location
	// appFiles are the files that appear to define an app, and appFolders the folders above them. unreadable
	// holds the errors of the files that cannot be parsed.
	appFiles, appFolders map[location]bool
	unreadable           map[location]error
	// expansion bounds what aliases add to objects.
	expansion *fileutil.YAMLBudget
}

// readFiles reads the paths of -f and --checkout. If one is the output of kubectl get, it sets im.live, and the
// others only supply checkouts. Otherwise it scans each whole checkout, because any file there may define an app's
// repositories, its variables or the parent apps that deploy it.
func (im *importer) readFiles(stdin io.Reader) error {
	im.scan = scan{
		byFile: map[location][]object{}, includes: map[location][]location{},
		appFiles: map[location]bool{}, appFolders: map[location]bool{}, unreadable: map[location]error{},
		expansion: expansionBudget(),
	}
	for _, name := range im.Files {
		if err := im.readArgument(name, stdin); err != nil {
			return fmt.Errorf("-f %s: %w", name, err)
		}
	}

	for _, dir := range im.CheckoutDirs {
		if _, err := im.checkout(dir); err != nil {
			return fmt.Errorf("--%s %s: %w", FlagCheckout, dir, err)
		}
	}
	if im.live != nil && len(im.scan.objects) > 0 {
		return fmt.Errorf("-f %s: its objects have no metadata.uid, so it cannot be combined with the output of kubectl get", im.scan.objects[0].file.path)
	}
	for _, c := range im.checkouts {
		im.arguments = append(im.arguments, "--"+FlagCheckout, c.dir)
		if im.live != nil || len(im.Files) == 0 {
			continue
		}
		if err := im.scanCheckout(c); err != nil {
			return err
		}
	}
	return nil
}

func (im *importer) readArgument(name string, stdin io.Reader) error {
	var text []byte
	info, err := os.Stat(name)
	switch {
	case name == "-":
		text, err = io.ReadAll(stdin)
	case err == nil && !info.IsDir():
		text, err = os.ReadFile(name) // #nosec G304 -- named on the command line
	}
	if err != nil {
		return err
	}
	resolved, _ := absolute(name) // a pipe has no path
	if name == "-" || !info.IsDir() && (resolved == "" || workingCopy(resolved) == "" || listKind.Match(text) && serverField.Match(text)) {
		return im.readAlone(name, text)
	}
	file, err := im.checkout(name)
	im.wanted = append(im.wanted, file)
	return err
}

// readAlone reads saved objects, or manifests from outside any git working copy.
func (im *importer) readAlone(name string, text []byte) error {
	saved, err := savedObjects(text)
	if err != nil {
		return err
	}
	if saved != nil {
		im.live = cmp.Or(im.live, newLive())
		im.live.saved = append(im.live.saved, saved...)
		return nil
	}
	file := location{path: name}
	if name == "-" {
		file.path = "standard input"
	}
	im.wanted = append(im.wanted, file)
	im.settings.observeAccount(text)
	return im.scan.parse(file, text)
}

// checkout opens the git working copy that contains a path, or else the plain directory at that path.
func (im *importer) checkout(name string) (location, error) {
	name, err := absolute(name)
	if err != nil {
		return location{}, err
	}
	dir := cmp.Or(workingCopy(name), name)
	i := slices.IndexFunc(im.checkouts, func(c *checkout) bool { return c.dir == dir })
	if i < 0 {
		opened, err := openCheckout(dir)
		if err != nil {
			return location{}, err
		}

		i = len(im.checkouts)
		im.checkouts = append(im.checkouts, opened)
	}
	if _, err := os.ReadDir(dir); err != nil {
		return location{}, err
	}
	relative, err := filepath.Rel(dir, name)
	return location{im.checkouts[i], filepath.ToSlash(relative)}, err
}

// absolute returns an absolute path without symbolic links.
func absolute(name string) (string, error) {
	name, err := filepath.Abs(name)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(name)
}

func (im *importer) scanCheckout(c *checkout) error {
	return fs.WalkDir(c.files, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			im.gap("%v", err)
			return nil
		case entry.IsDir() && (entry.Name() == ".git" || entry.Name() == "node_modules"):
			return fs.SkipDir
		case !entry.Type().IsRegular() || !manifestName.MatchString(name) && path.Ext(name) != ".tpl":
			return nil
		}
		im.scanFile(location{c, name})
		return nil
	})
}

func (im *importer) scanFile(file location) {
	text, err := readScanned(file)
	if err != nil {
		im.gap("%s was not read: %v", file.path, err)
	}
	im.scan.add(file, text)
	if im.isIgnored(file) {
		return
	}
	im.settings.observe(text)
	for dir := file.dir(); im.scan.appFiles[file] && dir.path != ".."; dir = dir.dir() {
		im.scan.appFolders[dir] = true
	}
}

func readScanned(file location) ([]byte, error) {
	if info, err := fs.Stat(file.in.files, file.path); err == nil && info.Size() > maxScanned {
		return nil, fmt.Errorf("it is larger than %d MiB; split it, or import from the cluster", maxScanned>>20)
	}
	return fs.ReadFile(file.in.files, file.path)
}

// isIgnored reports whether file is in a hidden folder, such as .archive, that -f does not name.
func (im *importer) isIgnored(file location) bool {
	return file.hidden() && !slices.ContainsFunc(im.wanted, func(w location) bool { return w.join("x").hidden() && w.contains(file) })
}

func (s *scan) add(file location, text []byte) {
	// A Flux Kustomization is sometimes stored under the name of kustomize's file.
	if isKustomization(file.path) && !fluxDocument.Match(text) {
		s.addIncludes(file, text)
		return
	}
	hasApp := definesApp(text)
	switch chart, isTemplate := chartOf(file); {
	case isTemplate && hasApp:
		s.charts, s.appFiles[file] = append(s.charts, chart), true
	case path.Base(file.path) == chartFile && strings.Contains(string(text), appsChart):
		s.charts = append(s.charts, file)
	case !isTemplate && manifestName.MatchString(file.path) && relevantKind.Match(text):
		if err := s.parse(file, text); err != nil && hasApp {
			s.unreadable[file], s.appFiles[file] = err, true
		}
	}
}

// definesApp reports whether text, which may be a template or malformed, appears to hold an app.
func definesApp(text []byte) bool {
	return fluxVersion.Match(text) || argoVersion.Match(text) && argoKind.Match(text)
}

func (s *scan) parse(file location, text []byte) error {
	objects, err := manifest.ParseHelmWithin(s.expansion, file.path, string(text))
	for _, o := range objects {
		s.byFile[file] = append(s.byFile[file], object{Unstructured: o.Unstructured, file: file})
	}
	s.objects = append(s.objects, s.byFile[file]...)
	if slices.ContainsFunc(s.byFile[file], object.isApp) {
		s.appFiles[file] = true
	}
	return err
}

func (s *scan) addIncludes(file location, text []byte) {
	var k struct {
		Resources, Bases, Components []string
		PatchesStrategicMerge        []string
		Patches                      []struct{ Path string }
	}
	_ = fileutil.LargeYAML.Unmarshal(text, &k) // if the file is malformed and an app uses it, kustomize reports the error later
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
