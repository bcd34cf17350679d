package api_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
)

// readTestdata returns the objects in a testdata file.
func readTestdata(t *testing.T, name string) []*unstructured.Unstructured {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	var objects []*unstructured.Unstructured
	for decoder := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(data), 4096); ; {
		o := &unstructured.Unstructured{}
		err := decoder.Decode(o)
		if errors.Is(err, io.EOF) {
			return objects
		}
		if err != nil {
			t.Fatalf("decode %s: %v", name, err)
		}
		objects = append(objects, o)
	}
}

// create creates o with strict field validation, and deletes it when the test ends.
func create(t *testing.T, c client.Client, o client.Object) error {
	t.Helper()
	if err := c.Create(t.Context(), o, client.FieldValidation(metav1.FieldValidationStrict)); err != nil {
		return err
	}
	t.Cleanup(func() {
		ctx := context.WithoutCancel(t.Context())
		removeFinalizers := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))
		if err := errors.Join(c.Patch(ctx, o, removeFinalizers), c.Delete(ctx, o)); err != nil {
			t.Errorf("delete %s: %v", o.GetName(), err)
		}
	})
	return nil
}

func TestObjectsRoundTripThroughTheAPIServer(t *testing.T) {
	c := localtest.Client(t, localtest.ControlPlane(t))
	for _, file := range []string{"reference.yaml", "full.yaml"} {
		for _, o := range readTestdata(t, file) {
			t.Run(o.GetName(), func(t *testing.T) {
				stored := o.DeepCopy()
				if err := create(t, c, stored); err != nil {
					t.Fatal(err)
				}
				if status, has := o.Object["status"]; has {
					stored.Object["status"] = status
					if err := c.Status().Update(t.Context(), stored, &client.SubResourceUpdateOptions{
						UpdateOptions: client.UpdateOptions{FieldValidation: metav1.FieldValidationStrict},
					}); err != nil {
						t.Fatal(err)
					}
				}
				want := defaulted(o)
				if diff := cmp.Diff(want["spec"], stored.Object["spec"]); diff != "" {
					t.Errorf("spec (-written +stored):\n%s", diff)
				}
				if diff := cmp.Diff(want["status"], stored.Object["status"]); diff != "" {
					t.Errorf("status (-written +stored):\n%s", diff)
				}
				typed := &addons.Addon{}
				if err := c.Get(t.Context(), client.ObjectKeyFromObject(o), typed); err != nil {
					t.Fatal(err)
				}
				if err := c.Update(t.Context(), typed, client.FieldValidation(metav1.FieldValidationStrict)); err != nil {
					t.Errorf("the typed update is refused: %v", err)
				}
				if err := c.Status().Update(t.Context(), typed); err != nil {
					t.Errorf("the typed status update is refused: %v", err)
				}
			})
		}
	}
}

// defaulted returns the content of o with the CRD's defaults applied.
func defaulted(o *unstructured.Unstructured) map[string]any {
	want := o.DeepCopy().Object
	if want["status"] == nil {
		want["status"] = map[string]any{"observedGeneration": int64(0)}
	}

	spec := want["spec"].(map[string]any)
	if _, has := spec["replacePolicy"]; !has {
		spec["replacePolicy"] = "Never"
	}
	sources, _ := spec["valuesFrom"].([]any)
	for _, source := range sources {
		for _, ref := range source.(map[string]any) {
			if ref := ref.(map[string]any); ref["key"] == nil {
				ref["key"] = "values.yaml"
			}
		}
	}
	return want
}

func TestCRDRejectsInvalidSpecs(t *testing.T) {
	c := localtest.Client(t, localtest.ControlPlane(t))
	const chart = `source: {helm: {repo: "https://charts.example.com", chart: web, version: 1.0.0}}`
	helm := func(repo, version string) string {
		return `source: {helm: {repo: "` + repo + `", chart: web, version: "` + version + `"}}`
	}
	git := func(repo, path string) string { return `source: {git: {repo: "` + repo + `", path: "` + path + `"}}` }
	for name, test := range map[string]struct {
		spec string
		// object is the name of the Addon. It defaults to web.
		object  string
		wantErr string
	}{
		"no source":                          {spec: `{}`, wantErr: "spec.source: Required value"},
		"neither chart nor folder":           {spec: `source: {}`, wantErr: "set source.helm, source.git or both"},
		"a repository without a folder":      {spec: `source: {git: {repo: a/b}}`, wantErr: "source.git.path is required without source.helm"},
		"no namespace":                       {spec: "namespace: ''\n" + chart, wantErr: "spec.namespace"},
		"an invalid namespace":               {spec: "namespace: No_Way\n" + chart, wantErr: "spec.namespace"},
		"a git URL as the chart repository":  {spec: helm("git://example.com", "1.0.0"), wantErr: "source.helm.repo must be a URL that begins with https://, http:// or oci://"},
		"a path as the chart repository":     {spec: helm("charts/web", "1.0.0"), wantErr: "source.helm.repo must be a URL"},
		"a chart repository without a host":  {spec: helm("https:///charts", "1.0.0"), wantErr: "source.helm.repo must be a URL"},
		"a password in the chart's URL":      {spec: helm("https://u:p@charts.example.com", "1.0.0"), wantErr: "name it in source.helm.credentialsSecretRef"},
		"no version":                         {spec: helm("https://charts.example.com", ""), wantErr: "spec.source.helm.version"},
		"an invalid version":                 {spec: helm("https://charts.example.com", "$(id)"), wantErr: "spec.source.helm.version"},
		"an invalid chart name":              {spec: `source: {helm: {repo: "https://charts.example.com", chart: "../web/", version: 1.0.0}}`, wantErr: "spec.source.helm.chart"},
		"an invalid repository":              {spec: git("gitops", "web"), wantErr: "source.git.repo must be owner/name, a URL"},
		"a repository by ftp":                {spec: git("ftp://git.example.com/a/b", "web"), wantErr: "source.git.repo must be owner/name, a URL"},
		"a relative file URL":                {spec: git("file://srv/git", "web"), wantErr: "source.git.repo must be owner/name, a URL"},
		"a token in the repository's URL":    {spec: git("https://token@git.example.com/a", "web"), wantErr: "name it in source.git.credentialsSecretRef"},
		"no path":                            {spec: git("a/b", ""), wantErr: "spec.source.git.path"},
		"an absolute path":                   {spec: git("a/b", "/etc"), wantErr: "source.git.path must be relative"},
		"a path out of the repository":       {spec: git("a/b", "web/../../other"), wantErr: "source.git.path must not leave the repository"},
		"a path that ends in ..":             {spec: git("a/b", "web/.."), wantErr: "source.git.path must not leave the repository"},
		"a revision that is an option":       {spec: `source: {git: {repo: a/b, path: c, revision: "--upload-pack=x"}}`, wantErr: "spec.source.git.revision"},
		"valuesFrom without a source":        {spec: "valuesFrom: [{}]\n" + chart, wantErr: "set exactly one of secretRef and configMapRef"},
		"values of a Secret and a map":       {spec: "valuesFrom: [{secretRef: {name: a}, configMapRef: {name: a}}]\n" + chart, wantErr: "set exactly one of secretRef and configMapRef"},
		"an invalid release name":            {spec: "releaseName: Web\n" + chart, wantErr: "spec.releaseName"},
		"a release name that is too long":    {spec: "releaseName: " + strings.Repeat("a", 54) + "\n" + chart, wantErr: "spec.releaseName"},
		"a name too long for a release":      {object: strings.Repeat("a", 54), spec: chart, wantErr: "set spec.releaseName"},
		"a name too long for a label":        {object: strings.Repeat("a", 64), spec: git("a/b", "web"), wantErr: "the name of an add-on must be at most 63 characters"},
		"an add-on that depends on itself":   {spec: "dependsOn: [{name: other}, {name: web}]\n" + chart, wantErr: "an add-on cannot depend on itself"},
		"the same dependency twice":          {spec: "dependsOn: [{name: other}, {name: other}]\n" + chart, wantErr: "Duplicate value"},
		"an unknown replace policy":          {spec: "replacePolicy: Always\n" + chart, wantErr: `supported values: "Never", "OnApproval"`},
		"an approval that is not a hash":     {spec: "approve: 'yes'\n" + chart, wantErr: "spec.approve"},
		"an approval of half a hash":         {spec: "approve: 0123456789abcdefghijklmnop\n" + chart, wantErr: "approve must be a full plan hash"},
		"a negative sync request":            {spec: "syncRequest: -1\n" + chart, wantErr: "spec.syncRequest"},
		"a negative hook timeout":            {spec: "hookTimeout: -1\n" + chart, wantErr: "spec.hookTimeout"},
		"a hook longer than a day":           {spec: "hookTimeout: 86401\n" + chart, wantErr: "spec.hookTimeout"},
		"ignoreDifferences without a kind":   {spec: "ignoreDifferences: [{jsonPointers: [/spec]}]\n" + chart, wantErr: "spec.ignoreDifferences[0].kind"},
		"ignoreDifferences without pointers": {spec: "ignoreDifferences: [{kind: Secret, jsonPointers: []}]\n" + chart, wantErr: "spec.ignoreDifferences[0].jsonPointers"},
		"an ignored field with a dot path":   {spec: "ignoreDifferences: [{kind: Secret, jsonPointers: [.spec]}]\n" + chart, wantErr: "spec.ignoreDifferences[0].jsonPointers[0]"},
		"an empty JSON pointer":              {spec: "ignoreDifferences: [{kind: Secret, jsonPointers: ['']}]\n" + chart, wantErr: "spec.ignoreDifferences[0].jsonPointers[0]"},
		"an unknown field":                   {spec: "autoSync: true\n" + chart, wantErr: `unknown field "spec.autoSync"`},
		"a field that only Argo CD has":      {spec: "ignoreDifferences: [{kind: Secret, jsonPointers: [/data], managedFieldsManagers: [a]}]\n" + chart, wantErr: "managedFieldsManagers"},
	} {
		t.Run(name, func(t *testing.T) {
			spec := map[string]any{}
			if err := yaml.Unmarshal([]byte(test.spec), &spec); err != nil {
				t.Fatal(err)
			}
			if _, has := spec["namespace"]; !has {
				spec["namespace"] = "web"
			}
			o := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
			o.SetGroupVersionKind(addons.GroupVersion.WithKind("Addon"))
			if o.SetName(test.object); test.object == "" {
				o.SetName("web")
			}
			err := create(t, c, o)
			if !apierrors.IsInvalid(err) && !apierrors.IsBadRequest(err) || !strings.Contains(err.Error(), test.wantErr) {
				t.Errorf("create gave %v, want a refusal that says %q", err, test.wantErr)
			}
		})
	}
}

func TestCRDRejectsALowerStatusSequence(t *testing.T) {
	c := localtest.Client(t, localtest.ControlPlane(t))
	a := addon("fenced")
	if err := create(t, c, a); err != nil {
		t.Fatal(err)
	}
	a.Status = addons.AddonStatus{Phase: addons.PhasePending, Sequence: 5}
	if err := c.Status().Update(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	older := a.DeepCopy()
	older.Status.Sequence = 4
	err := c.Status().Update(t.Context(), older)
	if !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "status.sequence may not go backwards") {
		t.Errorf("sequence 4 after 5 gave %v, want a refusal", err)
	}
	without := a.DeepCopy()
	without.Status = addons.AddonStatus{}
	if err := c.Status().Update(t.Context(), without); !apierrors.IsInvalid(err) {
		t.Errorf("a status without a sequence gave %v, want a refusal", err)
	}
	a.Spec.SyncRequest, a.Finalizers = 1, []string{addons.Finalizer}
	if err := c.Update(t.Context(), a); err != nil {
		t.Errorf("an edit of the spec and the finalizers is refused: %v", err)
	}
}

func addon(name string) *addons.Addon {
	return &addons.Addon{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec:       addons.AddonSpec{Namespace: "web", Source: addons.AddonSource{Git: &addons.GitSource{Repo: "a/b", Path: "web"}}},
	}
}
