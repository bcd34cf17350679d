package render

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"helm.sh/helm/v3/pkg/chart"
)

// schemaFile is a placeholder URL for the chart's schema, because the validator requires one.
const schemaFile = "file:///values.schema.json"

var errRemote = errors.New("a schema that refers to another file or host is not followed: inline the $ref")

// validate checks values against the schemas of the chart and its subcharts. Helm's own validator is not used,
// because it follows $ref to the network and the disk.
func validate(c *chart.Chart, values map[string]any) error {
	var errs []error
	if c.Schema != nil {
		if err := validateOne(c.Schema, values); err != nil {
			errs = append(errs, fmt.Errorf("%s/values.schema.json: %w", c.ChartFullPath(), err))
		}
	}
	for _, sub := range c.Dependencies() {
		raw, ok := values[sub.Name()]
		if !ok || raw == nil {
			continue
		}
		table, ok := raw.(map[string]any)
		if !ok {
			errs = append(errs, fmt.Errorf("values of %s: want a map, got %T", sub.ChartFullPath(), raw))
			continue
		}
		errs = append(errs, validate(sub, table))
	}
	return errors.Join(errs...)
}

func validateOne(text []byte, values map[string]any) error {
	schema, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		return err
	}
	compiler := jsonschema.NewCompiler()
	compiler.UseLoader(jsonschema.SchemeURLLoader{"file": noLoader{}, "http": noLoader{}, "https": noLoader{}, "urn": permissiveLoader{}})
	if err := compiler.AddResource(schemaFile, schema); err != nil {
		return err
	}
	compiled, err := compiler.Compile(schemaFile)
	if err != nil {
		return err
	}
	if err := compiled.Validate(values); err != nil {
		return schemaError{err}
	}
	return nil
}

// schemaError drops the first line of a validation error, which names schemaFile.
type schemaError struct{ error }

func (e schemaError) Error() string {
	_, fields, _ := strings.Cut(e.error.Error(), "\n")
	return strings.TrimSpace(fields)
}

func (e schemaError) Unwrap() error { return e.error }

type noLoader struct{}

func (noLoader) Load(string) (any, error) { return nil, errRemote }

// permissiveLoader resolves a URN to a schema that accepts every value, as Helm does.
type permissiveLoader struct{}

func (permissiveLoader) Load(string) (any, error) { return true, nil }
