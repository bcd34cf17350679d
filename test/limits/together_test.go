package limits_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/spf13/pflag"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/addons/promotion/follow"
	"example.com/fairlead/internal/addons/source"
)

// This file has the readers that get many copies of a text which is within the limit alone.

const (
	copies   = 16
	together = "together with the YAML that was read before it"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == isolate.ChildName {
		_ = isolate.Serve(os.Stdin, os.Stdout) // the parent reports an early exit
		return
	}

	m.Run()
}

// expandingTo returns 100 kB of YAML that expands to the given number of megabytes.
func expandingTo(megabytes int) string {
	return "{s: &s " + strings.Repeat("x", 100_000) + ", r: [" + strings.Repeat("*s,", 10*megabytes) + "]}"
}

// copiesOf returns a repository with a chart in the folder m, and the names of its copies of a text.
func copiesOf(text []byte) (files fstest.MapFS, names []string) {
	files = fstest.MapFS{"m/Chart.yaml": {Data: []byte("{apiVersion: v2, name: m, version: 1.0.0}")}}

	for i := range copies {
		names = append(names, fmt.Sprintf("v%d.yaml", i))
		files[names[i]] = &fstest.MapFile{Data: text}
	}

	return files, names
}

func renderWith(t *testing.T, files fstest.MapFS, fields string) error {
	d, err := definition.Parse("x.yaml", []byte("name: x\nnamespace: x\n"+fields))
	must(t, err)

	_, err = new(source.Offline).Render(t.Context(), &addons.Addon{Name: d.Name, Spec: d.Spec}, files)

	return err
}

func renderValuesFiles(t *testing.T, text []byte) error {
	files, names := copiesOf(text)
	return renderWith(t, files, "git: {path: m}\nvaluesFiles: ["+strings.Join(names, ",")+"]")
}

func renderOneValuesFile(t *testing.T, text []byte) error {
	files, _ := copiesOf(text)
	return renderWith(t, files, "git: {path: m}\nvaluesFiles: [v0.yaml]")
}

// renderOwnSecret has one copy in a values file, and one in a Secret of the add-on's folder.
func renderOwnSecret(t *testing.T, text []byte) error {
	files, _ := copiesOf(text)
	files["own/a.yaml"] = &fstest.MapFile{Data: fmt.Appendf(nil, "{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {values.yaml: '%s'}}", text)}

	return renderWith(t, files, "git: {path: m, manifests: own}\nvaluesFiles: [v0.yaml]\nvaluesFrom: [{secretRef: {name: a, namespace: x}}]")
}

func renderHelmCharts(t *testing.T, text []byte) error {
	files, names := copiesOf(text)
	files["kustomization.yaml"] = &fstest.MapFile{Data: []byte("helmGlobals: {chartHome: .}\nhelmCharts: [{name: m, additionalValuesFiles: [" + strings.Join(names, ",") + "]}]")}

	return renderWith(t, files, "git: {path: .}")
}

// digestValuesFiles returns an error if no field of the files became an input.
func digestValuesFiles(t *testing.T, text []byte) error {
	files, names := copiesOf(text)
	spec := &addons.AddonSpec{Source: addons.AddonSource{Git: &addons.GitSource{Path: "m"}}, ValuesFiles: names}

	digests, err := follow.Inputs(t.Context(), spec, "", files)
	must(t, err)

	for _, name := range digests.Inputs {
		if name == "values.s" {
			return nil
		}
	}

	return errors.New("past the limit, each file is one input")
}

// readDefinitions returns the error of the last copy. An ordinary definition after it must still be valid.
func readDefinitions(t *testing.T, text []byte) error {
	files := fstest.MapFS{"z.yaml": {Data: []byte(head)}}
	for i := range copies {
		files[fmt.Sprintf("v%d.yaml", i)] = &fstest.MapFile{Data: text}
	}

	c, err := checkout.Read(files, checkout.Layout{Folder: "."})
	must(t, err)
	must(t, c.Files[len(c.Files)-1].Err)

	return c.Files[len(c.Files)-2].Err
}

// readWithVariable reads 300 short definitions that each insert a text five times, and returns the error of the last.
// An ordinary definition after it must still be valid.
func readWithVariable(t *testing.T, text []byte) error {
	const start = head + "clusters: all\nvalues: "

	files := fstest.MapFS{
		"clusters.yaml": {Data: fmt.Appendf(nil, "clusters: [{name: c, variables: {a: %s}}]", text)},
		"addons/z.yaml": {Data: []byte(start + "{a: '${{ cluster.name }}'}")},
	}

	for i := range 300 {
		files[fmt.Sprintf("addons/v%d.yaml", i)] = &fstest.MapFile{Data: []byte(start + "{a: '" + strings.Repeat("${{ cluster.a }}", 5) + "'}")}
	}

	c, err := checkout.Read(files, checkout.Layout{Folder: "addons", Scope: checkout.Scope{Cluster: "c", ClustersFile: "clusters.yaml"}})
	must(t, err)
	must(t, c.Files[0].Err)
	must(t, c.Files[len(c.Files)-1].Err)

	return c.Files[len(c.Files)-2].Err
}

// digestLongKey returns an error if the fields of the text have not become inputs.
func digestLongKey(t *testing.T, text []byte) error {
	digests, err := follow.Inputs(t.Context(), &addons.AddonSpec{Values: string(text)}, "", nil)
	must(t, err)

	if len(digests.Inputs) > 10 {
		return nil
	}

	return errors.New("past the limit, a map is one input")
}

func importCopies(t *testing.T, text []byte) error {
	files, _ := copiesOf(text)
	dir := t.TempDir()
	must(t, os.CopyFS(dir, files))

	return importPath(t, dir)
}

// importIsolated imports a file as the command does, with limited children.
func importIsolated(t *testing.T, text []byte) error {
	enableChildren(t)

	return importFile(t, text)
}

// enableChildren affects the whole process, so call it only under runInChild.
func enableChildren(t *testing.T) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	isolate.AddFlags(flags)
	must(t, isolate.Enable(flags))
}
