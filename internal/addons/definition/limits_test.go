package definition_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	apiextensions "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/deploy"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/definition"
)

type props = apiextensions.JSONSchemaProps

// The test sets each field of the CRD to values at and beyond its limits.
func TestParseAgreesWithTheAPIServerOnEveryLimit(t *testing.T) {
	text, err := deploy.Files.ReadFile("crds/rendimiento.ai_addons.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var crd apiextensions.CustomResourceDefinition
	if err := yaml.Unmarshal(text, &crd); err != nil {
		t.Fatal(err)
	}
	spec := crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"]
	maps.Copy(spec.Properties, spec.Properties["source"].Properties)
	for _, field := range []string{"source", "approve", "syncRequest", "values"} {
		delete(spec.Properties, field)
	}
	spec.Required = []string{"namespace", "helm"}
	server := localtest.Client(t, localtest.ControlPlane(t))
	verdicts := map[bool]int{}
	vary("", spec, func(field string, value any) {
		file := value.(map[string]any)
		file["name"] = "web"
		text, _ := json.Marshal(file)
		d, parseErr := definition.Parse("web.yaml", text)
		if d == nil {
			t.Fatalf("%s: %v", field, parseErr)
		}
		a := d.Addon()
		if git := a.Spec.Source.Git; git != nil && git.Repo == "" {
			git.Repo = "a/b"
		}
		serverErr := server.Create(t.Context(), a, client.DryRunAll)
		verdicts[serverErr == nil]++
		switch {
		case serverErr != nil && !apierrors.IsInvalid(serverErr):
			t.Fatal(serverErr)
		case serverErr == nil && parseErr != nil && strings.HasPrefix(field, "windows["):
			// The API server cannot parse a cron expression or a time zone.
		case (serverErr == nil) != (parseErr == nil):
			t.Errorf("%s in %.300s\nParse: %.300v\nAPI server: %.300v", field, text, parseErr, serverErr)
		case parseErr != nil && !namesField(parseErr.Error(), field):
			t.Errorf("the error does not name %s, or has no advice: %v", field, parseErr)
		}
	})
	if verdicts[true] < 100 || verdicts[false] < 100 {
		t.Errorf("the API server accepted %d files and rejected %d, want at least 100 of each", verdicts[true], verdicts[false])
	}
	t.Logf("%d accepted, %d rejected", verdicts[true], verdicts[false])
}

func namesField(message, field string) bool {
	list, _, _ := strings.Cut(field, "[")
	return !strings.Contains(message, "it must match") && (strings.Contains(message, field) ||
		strings.Contains(message, "set exactly one of secretRef and configMapRef in each of "+list))
}

// vary yields values of s that differ from a valid one in a single field.
func vary(field string, s props, yield func(field string, value any)) {
	switch s.Type {
	case "object":
		for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
			vary(strings.TrimPrefix(field+"."+name, "."), s.Properties[name], func(changed string, value any) {
				object := valid(field, s).(map[string]any)
				if name == "configMapRef" {
					delete(object, "secretRef")
				}

				if name == "git" || name == "oci" {
					delete(object, "helm")
				}
				object[name] = value
				yield(changed, object)
			})
		}
	case "array":
		for _, n := range []int64{0, *s.MaxItems, *s.MaxItems + 1} {
			list := make([]any, n)
			for i := range list {
				list[i] = valid(field, *s.Items.Schema)
				if field == "dependsOn" {
					list[i] = map[string]any{"name": fmt.Sprint("a", i)}
				}
			}
			yield(field, list)
		}
		vary(field+"[0]", *s.Items.Schema, func(changed string, value any) { yield(changed, []any{value}) })
	case "integer":
		for _, limit := range []*float64{s.Minimum, s.Maximum} {
			if limit != nil {
				yield(field, *limit-1)
				yield(field, *limit)
				yield(field, *limit+1)
			}
		}
	case "string":
		text := valid(field, s).(string)
		values := []string{"", text, "Not valid!", "1.5h"}
		if s.MaxLength != nil {
			padding := int(*s.MaxLength) - len(text)
			values = append(values, text+strings.Repeat("a", padding), text+strings.Repeat("é", padding), text+strings.Repeat("a", padding+1))
		}
		for _, value := range values {
			yield(field, value)
		}
	}
}

// valid returns a small valid value of s.
func valid(field string, s props) any {
	name := strings.TrimSuffix(field[strings.LastIndex(field, ".")+1:], "[0]")
	switch {
	case s.Type == "object":
		object := map[string]any{}
		for child, schema := range s.Properties {
			if slices.Contains(s.Required, child) || child == "secretRef" || child == "path" {
				object[child] = valid(field+"."+child, schema)
			}
		}
		return object
	case s.Type == "array":
		return []any{valid(field, *s.Items.Schema)}
	case s.Type == "integer":
		return 1
	case s.Enum != nil:
		return strings.Trim(string(s.Enum[0].Raw), `"`)
	case field == "oci.repo":
		return "oci://example.com/a"
	}
	if text, special := map[string]string{
		"repo": "https://example.com/a", "jsonPointers": "/a", "cron": "0 0 * * *", "duration": "1h", "timeout": "1h", "timeZone": "UTC",
		"helmVersion": "v4.0.0-a", "digest": "sha256:" + strings.Repeat("a", 64),
	}[name]; special {
		return text
	}
	return "a"
}

func TestInvalidChartLoginIsNotQuoted(t *testing.T) {
	text := git("dependencies: {credentials: [{repo: 'https://ann:s3cret@example.com', secretRef: {name: a}}]}")
	want := "web.yaml:3: git.dependencies.credentials[0].repo is invalid: write a URL that begins with https://, http:// or oci://, without a user name or query"
	if _, err := definition.Parse("web.yaml", []byte(text)); err == nil || err.Error() != want {
		t.Errorf("error = %v, want %s", err, want)
	}
}
