package importer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	yaml2 "go.yaml.in/yaml/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/pkg/fileutil"
)

const valuesKey = "values.yaml"

// format generates the YAML text of each of the app's add-on definitions. If one is invalid, it refuses the app,
// which excludes the app from the import.
func (a *app) format() {
	for _, d := range a.addons {
		text, err := d.marshal()
		if err != nil {
			a.refuse("%v", err)
			continue
		}
		header := a.origin()
		for _, warning := range a.lostProtections() {
			header += comment("Warning: %s.", warning) + "\n"
		}
		for _, note := range a.notes {
			header += comment("Note: %s.", note) + "\n"
		}
		d.text = append([]byte(header), text...)
		if name := unresolvedVariable.FindSubmatch(d.text); name != nil {
			a.refuse("a setting outside the chart's values depends on ${%s}, which is secret or not in the input", name[1])
		} else if _, err := definition.Parse(d.Name+".yaml", d.text); err != nil && len(a.problems) == 0 {
			a.refuse("the definition would be invalid: %v", err)
		}
	}
}

// marshal writes the fields in the order of the spec, with the values last.
func (d *addon) marshal() ([]byte, error) {
	spec := d.Spec.DeepCopy()
	if spec.ReleaseName == d.Name {
		spec.ReleaseName = ""
	}
	if len(d.private) > 0 {
		private := &addons.ValuesRef{Name: d.privateName(), Namespace: spec.Namespace}
		spec.ValuesFrom = append(spec.ValuesFrom, addons.ValuesSource{SecretRef: private})
	}
	text, err := json.Marshal(struct {
		Name      string             `json:"name"`
		Namespace string             `json:"namespace"`
		Helm      *addons.HelmSource `json:"helm,omitempty"`
		Git       *gitFields         `json:"git,omitempty"`
		OCI       *addons.OCISource  `json:"oci,omitempty"`
		*addons.AddonSpec
		Source *struct{}      `json:"source,omitempty"`
		Values map[string]any `json:"values,omitempty"`
	}{
		Name: d.Name, Namespace: spec.Namespace, AddonSpec: spec, Values: d.values,
		Helm: spec.Source.Helm, Git: gitFieldsOf(spec.Source.Git), OCI: spec.Source.OCI,
	})
	if err != nil {
		return nil, err
	}
	var ordered yaml2.MapSlice
	if err := fileutil.LargeYAML.Read(text).UnmarshalV2(&ordered); err != nil {
		return nil, err
	}
	return yaml2.Marshal(ordered)
}

// gitFields marshals a git source, and omits repo if it is empty. A definition without a repo refers to the
// repository that contains the definition.
type gitFields struct {
	Repo string `json:"repo,omitempty"`
	*addons.GitSource
}

func gitFieldsOf(git *addons.GitSource) *gitFields {
	if git == nil || *git == (addons.GitSource{}) {
		return nil
	}
	return &gitFields{git.Repo, git}
}

func (d *addon) privateName() string { return d.Name + "-imported-values" }

// checkFiles refuses the app if one of its definitions would overwrite a file in dir, or duplicate an add-on that
// dir already defines. The exception is a file that an earlier import wrote for the same app, which is recognized
// by its first line ("Imported from ..."). Such a file is accepted and left unchanged.
func (a *app) checkFiles(dir string, defined map[string]string) {
	for _, d := range a.addons {
		d.file = filepath.Join(dir, d.Name+".yaml")
		if other := defined[d.Name]; other != "" {
			d.file = other
		}
		existing, err := os.ReadFile(d.file)
		switch first, _, _ := bytes.Cut(d.text, []byte("\n")); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			a.refuse("%v", err)
		case !bytes.HasPrefix(existing, first):
			a.refuse("%s already exists, and is not overwritten", d.file)
		default:
			d.existing = existing
		}
	}
}

// definedIn maps the names of the add-ons that dir already defines to their files.
func definedIn(dir string) map[string]string {
	defined := map[string]string{}
	entries, _ := os.ReadDir(dir) // an unusable directory is reported later, when the definitions are written
	for _, entry := range entries {
		file := filepath.Join(dir, entry.Name())
		if extension := filepath.Ext(file); extension != ".yaml" && extension != ".yml" {
			continue
		}
		text, _ := os.ReadFile(file) // #nosec G304 -- in the output directory
		if d, err := definition.ParseTemplate(file, text); err == nil && d.Name != "" {
			defined[d.Name] = file
		}
	}
	return defined
}

// write creates the definitions that do not exist yet.
func (a *app) write() error {
	for _, d := range a.addons {
		if d.existing != nil {
			if !bytes.Equal(d.existing, d.text) {
				a.note("%s differs from this import, and is not overwritten", d.file)
			}
			continue
		}
		if err := os.MkdirAll(filepath.Dir(d.file), 0o755); err != nil { // #nosec G301 -- for a git repository
			return err
		}
		f, err := os.OpenFile(d.file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644) // #nosec G302 -- it holds no secret
		if err != nil {
			return err
		}
		_, err = f.Write(d.text)
		if err := errors.Join(err, f.Close()); err != nil {
			return errors.Join(err, os.Remove(d.file))
		}
	}
	return nil
}

// printSecrets prints the Secrets that the imported apps need. They hold the private values: the Helm values that
// may be secret, and are therefore left out of the definitions.
func printSecrets(w io.Writer, apps []*app) error {
	for _, a := range slices.DeleteFunc(slices.Clone(apps), func(a *app) bool { return !a.imported() }) {
		for _, d := range a.addons {
			if len(d.private) == 0 {
				continue
			}
			values, err := yaml.Marshal(d.private)
			if err != nil {
				return err
			}
			text, err := yaml.Marshal(corev1.Secret{
				TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: kindSecret},
				ObjectMeta: metav1.ObjectMeta{Namespace: d.Spec.Namespace, Name: d.privateName()},
				Data:       map[string][]byte{valuesKey: values},
			})
			if err == nil {
				_, err = fmt.Fprintf(w, "---\n%s", text)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// notePrivate adds a note that lists the values that are left out of the app's definitions, and names the Secret
// that must hold them.
func (a *app) notePrivate() {
	for _, d := range a.addons {
		if len(d.private) > 0 {
			// A key may come from a secret variable.
			reversal := newReversal(a.secrets, func(name string) string { return "${" + name + "}" })
			paths := reversal.embedded.Replace(strings.Join(leafPaths("", d.private), ", "))
			a.note("Secret %s/%s must hold the values %s", d.Spec.Namespace, d.privateName(), paths)
		}
	}
}

func leafPaths(prefix string, values map[string]any) (paths []string) {
	for key, value := range values {
		if nested, ok := value.(map[string]any); ok {
			paths = append(paths, leafPaths(prefix+key+".", nested)...)
		} else {
			paths = append(paths, prefix+key)
		}
	}
	slices.Sort(paths)
	return paths
}
