package folder_test

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/folder"
)

func configMap(name string) string {
	return "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: " + name + "}\n"
}

// describeObjects returns the source and ID of each rendered object.
func describeObjects(result folder.Result) []string {
	var all []string
	for _, o := range result.Objects {
		all = append(all, o.Source+": "+o.ID().String())
	}
	return all
}

func TestPlainFolderIsReadInNameOrder(t *testing.T) {
	dir := repository{
		"app/b.yml":              configMap("b"),
		"app/a.yaml":             configMap("a2") + "---\n" + configMap("a1"),
		"app/.hidden.yaml":       configMap("hidden"),
		"app/_part.yaml":         configMap("part"),
		"app/c.yaml":             "-> ../shared.yaml",
		"app/README.md":          "# read me",
		"app/values.json":        "{}",
		"app/below/x.yaml":       configMap("x"),
		"app/below/y.yaml":       configMap("y"),
		"app/below/deeper/z.yml": configMap("z"),
		"app/notes/a.txt":        "",
		"app/.github/ci.yaml":    "on: push",
		"shared.yaml":            configMap("shared"),
	}.onDisk(t)

	got, err := folder.Build(t.Context(), os.DirFS(dir), "./app/", folder.Options{})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"app/.hidden.yaml: ConfigMap hidden", "app/_part.yaml: ConfigMap part", "app/a.yaml: ConfigMap a2", "app/a.yaml: ConfigMap a1",
		"app/b.yml: ConfigMap b", "app/c.yaml: ConfigMap shared",
	}
	if diff := cmp.Diff(want, describeObjects(got)); diff != "" {
		t.Errorf("objects (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]string{"app/values.json", "app/below/deeper", "app/below"}, got.Ignored); diff != "" {
		t.Errorf("ignored (-want +got):\n%s", diff)
	}
	if got.Text != nil {
		t.Errorf("there is a text without kustomize:\n%s", got.Text)
	}
}

func TestDefinitionsBesideManifestsAreSkipped(t *testing.T) {
	for _, source := range []string{"helm", "git", "oci"} {
		files := fstest.MapFS{
			"a.yaml":     {Data: []byte(configMap("a"))},
			"other.yaml": {Data: []byte("name: other\nnamespace: shop\n" + source + ": {}\n")},
		}

		got, err := folder.Build(t.Context(), files, ".", folder.Options{})
		if diff := cmp.Diff([]string{"a.yaml: ConfigMap a"}, describeObjects(got)); diff != "" || err != nil {
			t.Errorf("beside a definition with %s: error %v; objects (-want +got):\n%s", source, err, diff)
		}
	}
}

func TestRenderRepositoryRoot(t *testing.T) {
	files := fstest.MapFS{"a.yaml": {Data: []byte(configMap("a"))}}
	for _, dir := range []string{"", ".", "./"} {
		got, err := folder.Build(t.Context(), files, dir, folder.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff([]string{"a.yaml: ConfigMap a"}, describeObjects(got)); diff != "" {
			t.Errorf("objects of folder %q (-want +got):\n%s", dir, diff)
		}
	}
}

func TestRenderErrorMessages(t *testing.T) {
	for name, tt := range map[string]struct {
		files repository
		dir   string
		want  string
	}{
		"missing":                {repository{}, "app", "render folder app: the repository has no such folder"},
		"a file":                 {repository{"app": "x"}, "app", "render folder app: the path is a file: specify its folder"},
		"outside":                {repository{}, "../app", "it is outside of the repository"},
		"absolute":               {repository{}, "/app", "it is outside of the repository"},
		"empty":                  {repository{"app/README.md": ""}, "app", "render folder app: it has no objects"},
		"only comments":          {repository{"app/a.yaml": "# nothing\n"}, "app", "render folder app: it has no objects"},
		"files below":            {repository{"app/b/a.yaml": configMap("a")}, "app", "render folder app: it has no objects of its own: app/b would not be read"},
		"no object":              {repository{"app/a.yaml": "a: b\n"}, "app", "app/a.yaml: document 1 (line 1): it has no apiVersion"},
		"a link outside":         {repository{"app/a.yaml": "-> ../../a.yaml"}, "app", "app/a.yaml: it is outside of the repository"},
		"a link to the host":     {repository{"app/a.yaml": "-> /etc/passwd"}, "app", "the link app/a.yaml leads to /etc/passwd: it is outside of the repository"},
		"a linked folder":        {repository{"app": "-> ..", "a.yaml": ""}, "app", "it is outside of the repository"},
		"a link cycle":           {repository{"app": "-> ppa", "ppa": "-> app"}, "app", "the path follows more than 40 symbolic links"},
		"over the size limit":    {repository{"app/a.yaml": strings.Repeat("# much\n", 3<<20)}, "app", "app/a.yaml exceeds the size limit: a folder may read 16 MiB, split it"},
		"an empty kustomization": {repository{"app/kustomization.yaml": "namePrefix: a-\n"}, "app", "render folder app: it has no objects"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := folder.Build(t.Context(), os.DirFS(tt.files.onDisk(t)), tt.dir, folder.Options{})
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("the error is\n%v\nand lacks\n%s", err, tt.want)
			}
		})
	}
}

func TestEmptyFolderReturnsErrEmpty(t *testing.T) {
	_, err := folder.Build(t.Context(), fstest.MapFS{"app/a.txt": {}}, "app", folder.Options{})
	if !errors.Is(err, folder.ErrEmpty) {
		t.Errorf("the error is %v", err)
	}
}

func TestRenderHonorsCancellation(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for name, files := range map[string]fstest.MapFS{
		"plain":     {"app/a.yaml": {Data: []byte(configMap("a"))}},
		"kustomize": {"app/a.yaml": {Data: []byte(configMap("a"))}, "app/kustomization.yaml": {Data: []byte("resources: [a.yaml]")}},
	} {
		if _, err := folder.Build(ctx, files, "app", folder.Options{}); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: the error is %v", name, err)
		}
	}
}

func TestEverythingThatMayHoldManifestsIsReportedAsIgnored(t *testing.T) {
	dir := repository{
		"app/a.yaml":         configMap("a"),
		"app/b.YAML":         configMap("b"),
		"app/json/c.json":    "{}",
		"app/.hidden/d.yaml": configMap("d"),
		"app/linked":         "-> ../shared",
		"app/README.md":      "-> ../missing.md",
		"shared/e.yaml":      configMap("e"),
	}.onDisk(t)

	got, err := folder.Build(t.Context(), os.DirFS(dir), "app", folder.Options{})
	if diff := cmp.Diff([]string{"app/b.YAML", "app/.hidden", "app/json", "app/linked"}, got.Ignored); diff != "" || err != nil {
		t.Errorf("error %v; ignored (-want +got):\n%s", err, diff)
	}
}

func TestAnEncryptedManifestIsRejectedUnlessAnOperatorDecryptsIt(t *testing.T) {
	for kind, rejected := range map[string]bool{"Secret": true, "SopsSecret": false} {
		text := "apiVersion: v1\nkind: " + kind + "\nmetadata: {name: a}\nstringData:\n  v: ENC[AES256_GCM,data:AA==,type:str]\n"

		_, err := folder.Build(t.Context(), fstest.MapFS{"a.yaml": {Data: []byte(text)}}, ".", folder.Options{})
		if (err != nil) != rejected || rejected && !strings.Contains(err.Error(), "a.yaml is encrypted with SOPS") {
			t.Errorf("%s: the error is %v", kind, err)
		}
	}
}
