package importer

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing/fstest"

	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/yaml"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/fileutil"
)

var remoteResource = regexp.MustCompile(`^(?:git::)?(?:[a-z+]+://(?:[^/@]*@)?([^/:]+)|[\w.-]+@([\w.-]+):|(github\.com)[/:])`)

// errRemoteBases replaces the error of a build without its remote bases, which may be about their absence.
var errRemoteBases = errors.New("an import does not download its remote bases")

// inspect renders add-on d to learn which objects and apps it deploys. `a` is the Argo CD, Flux or Helm app that d
// is converted from. The render uses no network, variables or decryption keys, so it leaves out remote resources
// and remote charts.
func (im *importer) inspect(ctx context.Context, a *app, d *addon) {
	if d.checkout == nil {
		d.contents = appsFromValues(d)
		a.rendered = append(a.rendered, d.contents...)
		return
	}
	files := &localFiles{checkout: d.checkout, filesRead: a.filesRead}
	bare := d.renderable()
	bare.Spec.Substitute = nil
	if a.kind == kindFile || a.decrypts() {
		bare.Spec.Decryption = &addons.Decryption{} // without a key, encrypted values become placeholders
	}
	out, err := renderQuietly(ctx, bare, files)
	d.hasHooks = len(out.Set.Hooks) > 0 || slices.ContainsFunc(out.Set.Objects, isHook)
	for _, o := range out.Set.Objects {
		d.contents = append(d.contents, object{Unstructured: o.Unstructured, owner: a})
	}
	d.inspected, d.keys = err == nil && !files.incomplete, files.keys
	if a.kind != kindFile {
		files.report(a)
		a.checkObjects(out.Set.Objects)
		a.refuseHooksOfChart(d)
	}
	if err != nil {
		if len(files.hosts) > 0 && !errors.Is(err, folder.ErrEmpty) {
			err = errRemoteBases
		}
		d.contents, a.unbuilt = appsFromValues(d), err
		im.inspectionFailed(a, d, err, files.incomplete)
	}
	a.rendered = append(a.rendered, d.contents...)
}

// renderQuietly renders without the network. kustomize writes a warning to os.Stderr for each deprecated field,
// without naming the file, and has no option to stop that. An import runs no other goroutine that would need os.Stderr.
func renderQuietly(ctx context.Context, a *addons.Addon, files fs.FS) (source.Output, error) {
	discard, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		return source.Output{}, err
	}
	stderr := os.Stderr
	os.Stderr = discard
	defer func() {
		os.Stderr = stderr
		_ = discard.Close()
	}()
	return (&source.Offline{}).Render(ctx, a, files)
}

// renderable returns the Addon that d defines, with its values.
func (d *addon) renderable() *addons.Addon {
	a := d.Addon()
	a.Name = "app"
	if len(d.values) > 0 {
		text, _ := json.Marshal(d.values) // cannot fail: the values were decoded from YAML
		a.Spec.Values = string(text)
	}
	return a
}

func (im *importer) inspectionFailed(a *app, d *addon, err error, incomplete bool) {
	dir := d.folder()
	switch {
	case errors.Is(err, folder.ErrEmpty):
		d.inspected = !incomplete
		return
	case im.scan.appFolders[dir] && errors.Is(err, errRemoteBases):
		a.refuse("the apps in %s cannot be read: %v; import from the cluster", dir.path, err)
		return
	case im.scan.appFolders[dir]:
		a.refuse("the apps in %s cannot be read: %v", dir.path, err)
	case errors.Is(err, source.ErrNoNetwork) || incomplete:
		return
	case d.chart && im.live != nil: // only a note: the chart renders with the cluster's APIs
		a.note("it does not render without a cluster: %v", err)
	case d.chart:
		a.refuse("%v; if the chart needs the cluster's APIs, import from the cluster", err)
	default:
		a.refuse("%v", err)
	}
	if im.live == nil {
		a.gap("%s could not be built, so any apps that it deploys are unknown; fix it, or import from the cluster", dir.path)
	}
}

// localFiles is an fs.FS over a checkout. It records which files are read, and removes remote resources and
// remote Helm charts from kustomizations.
type localFiles struct {
	*checkout
	filesRead  map[location]bool
	incomplete bool
	hosts      []string
	keys       keyKinds
	// missing names a file that a kustomization lists but that does not exist. An incomplete build may fail for
	// other reasons too, so its error does not show that.
	missing string
}

func (f *localFiles) report(a *app) {
	if len(f.hosts) > 0 {
		a.note("the worker needs --allow-remote-hosts=%s", strings.Join(f.hosts, ","))
	}
	if f.incomplete && f.missing != "" {
		a.refuse("%s is not in the checkout", f.missing)
	}
}

func (f *localFiles) Open(name string) (fs.File, error) {
	f.filesRead[location{f.checkout, name}] = true
	if info, err := f.Stat(name); err != nil || !info.Mode().IsRegular() || info.Size() > maxScanned {
		return f.files.Open(name)
	}
	text, err := fs.ReadFile(f.files, name)
	if err != nil {
		return nil, err
	}
	f.keys.observe(text)

	// As a string, every encrypted value becomes a placeholder that can be recognized.
	text = typedCiphertext.ReplaceAll(text, []byte("${1}str]"))

	if isKustomization(name) {
		if local, changed := f.withoutRemotes(location{f.checkout, name}.dir(), text); changed {
			f.incomplete, text = true, local
		}
	}
	return fstest.MapFS{name: {Data: text}}.Open(name)
}

func (f *localFiles) Stat(name string) (fs.FileInfo, error)  { return fs.Stat(f.files, name) }
func (f *localFiles) Lstat(name string) (fs.FileInfo, error) { return fs.Lstat(f.files, name) }
func (f *localFiles) ReadLink(name string) (string, error)   { return fs.ReadLink(f.files, name) }

func (f *localFiles) withoutRemotes(dir location, text []byte) (_ []byte, changed bool) {
	// This decodes as kustomize does, but within the limit. The build reports a file that is refused here.
	asJSON, err := fileutil.LargeYAML.Read(text).JSON()
	decoder := json.NewDecoder(bytes.NewReader(asJSON))
	decoder.DisallowUnknownFields()

	var k types.Kustomization
	if err != nil || decoder.Decode(&k) != nil {
		return nil, false
	}
	k.FixKustomization()
	isRemote := func(name string) bool {
		match := remoteResource.FindStringSubmatch(name)
		if match != nil {
			f.hosts, changed = appendNew(f.hosts, strings.Join(match[1:], "")), true
		} else if name != "" && !dir.join(name).exists() {
			f.missing = dir.join(name).path
		}
		return match != nil
	}
	k.Resources, k.Components = slices.DeleteFunc(k.Resources, isRemote), slices.DeleteFunc(k.Components, isRemote)
	k.Patches = slices.DeleteFunc(k.Patches, func(p types.Patch) bool { return isRemote(p.Path) })
	k.HelmCharts = slices.DeleteFunc(k.HelmCharts, func(chart types.HelmChart) bool {
		remoteValues := slices.ContainsFunc(append(chart.AdditionalValuesFiles, chart.ValuesFile), isRemote)
		changed = changed || chart.Repo != ""
		return chart.Repo != "" || remoteValues
	})
	// The removals may have left the kustomization empty, which kustomize rejects. Add a placeholder field.
	k.MetaData = &types.ObjectMeta{Name: "local"}
	text, err = yaml.Marshal(k)
	return text, changed && err == nil
}
