package importer

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing/fstest"

	"sigs.k8s.io/yaml"

	"example.com/fairlead/activities/addon/folder"
	"example.com/fairlead/activities/addon/source"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

var sopsMAC = regexp.MustCompile(`mac"?\s*[:=]\s*["']?ENC\[`)

var remoteResource = regexp.MustCompile(`^(?:git::)?(?:[a-z+]+://(?:[^/@]*@)?([^/:]+)|[\w.-]+@([\w.-]+):|(github\.com)[/:])`)

// inspect renders add-on d to learn which objects and apps it deploys. `a` is the Argo CD, Flux or Helm app that d
// is converted from. The render uses no network, variables or decryption keys, so it leaves out remote resources
// and remote charts.
func (im *importer) inspect(ctx context.Context, a *app, d *addon) {
	if d.checkout == nil {
		d.contents = appsFromValues(d)
		a.contents = append(a.contents, d.contents...)
		return
	}
	files := &localFiles{checkout: d.checkout, filesRead: a.filesRead}
	bare := d.Addon()
	bare.Name, bare.Spec.Substitute = "app", nil
	if a.kind == kindFile || a.object.stringAt("spec", "decryption", "provider") != "" {
		bare.Spec.Decryption = &addons.Decryption{} // without a key, encrypted values become placeholders
	}
	out, err := (&source.Offline{}).Render(ctx, bare, files)
	for _, o := range out.Set.Objects {
		d.contents = append(d.contents, object{Unstructured: o.Unstructured, owner: a})
	}
	d.inspected = err == nil && !files.incomplete
	if a.kind != kindFile {
		files.report(a, d)
	}
	if err != nil {
		d.contents = appsFromValues(d)
		im.inspectionFailed(a, d, err, files.incomplete)
	}
	a.contents = append(a.contents, d.contents...)
}

func (im *importer) inspectionFailed(a *app, d *addon, err error, incomplete bool) {
	dir := location{d.checkout, d.Spec.Source.Git.Path}
	switch hidesApps := slices.ContainsFunc(im.scan.appFiles, dir.contains); {
	case errors.Is(err, folder.ErrEmpty):
		d.inspected = !incomplete
	case hidesApps:
		a.refuse("the apps in %s cannot be read: %v", dir.path, err)
	case errors.Is(err, source.ErrNoNetwork) || incomplete:
	case d.chart && a.kind != kindFile: // only a note: the chart may render once the cluster's APIs are known
		a.note("it does not render without a cluster: %v", err)
	default:
		a.refuse("%v", err)
	}
}

// localFiles is an fs.FS over a checkout. It records which files are read, and removes remote resources and
// Helm charts from kustomizations.
type localFiles struct {
	*checkout
	filesRead  map[location]bool
	incomplete bool
	hosts      []string
	// encrypted is true if any file that was read is encrypted with SOPS. withoutAge names one such file that is
	// not encrypted for an age key, or is empty. Fairlead can decrypt only with age keys.
	encrypted  bool
	withoutAge string
}

// report updates the app and its add-on from the files read so far: it adds notes, problems and decryption
// settings.
func (f *localFiles) report(a *app, d *addon) {
	if len(f.hosts) > 0 {
		a.note("the worker needs --allow-remote-hosts=%s", strings.Join(f.hosts, ","))
	}
	switch {
	case f.withoutAge != "":
		a.refuse("%s is encrypted with PGP or a cloud key service; add an age recipient with sops updatekeys", f.withoutAge)
	case f.encrypted && d.Spec.Decryption == nil && a.kind == kindKustomization:
		d.Spec.Decryption = &addons.Decryption{SecretRef: addons.DataRef{Name: "sops-age", Namespace: fluxSystem}}
		a.note("decryption names no Secret; the age key is expected in %s/sops-age", fluxSystem)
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
	if sopsMAC.Match(text) && !bytes.Contains(text, []byte("SopsSecret")) {
		if f.encrypted = true; !bytes.Contains(text, []byte("BEGIN AGE ENCRYPTED FILE")) {
			f.withoutAge = name
		}
	}
	if isKustomization(name) {
		if local, changed := f.withoutRemotes(text); changed {
			f.incomplete, text = true, local
		}
	}
	return fstest.MapFS{name: {Data: text}}.Open(name)
}

func (f *localFiles) Stat(name string) (fs.FileInfo, error)  { return fs.Stat(f.files, name) }
func (f *localFiles) Lstat(name string) (fs.FileInfo, error) { return fs.Lstat(f.files, name) }
func (f *localFiles) ReadLink(name string) (string, error)   { return fs.ReadLink(f.files, name) }

func (f *localFiles) withoutRemotes(text []byte) (_ []byte, changed bool) {
	var k map[string]any
	if yaml.Unmarshal(text, &k) != nil {
		return nil, false
	}
	_, changed = k["helmCharts"]
	delete(k, "helmCharts")
	for _, field := range []string{"resources", "bases", "components"} {
		list, _ := k[field].([]any)
		local := slices.DeleteFunc(slices.Clone(list), func(item any) bool {
			name, _ := item.(string)
			match := remoteResource.FindStringSubmatch(name)
			if match != nil {
				f.hosts = appendNew(f.hosts, strings.Join(match[1:], ""))
			}
			return match != nil
		})
		if len(local) < len(list) {
			k[field], changed = local, true
		}
	}
	if !changed {
		return nil, false
	}
	// The removals may have left the kustomization empty, which kustomize rejects. Add a placeholder field.
	k["metadata"] = map[string]string{"name": "local"}
	text, err := yaml.Marshal(k)
	return text, err == nil
}
