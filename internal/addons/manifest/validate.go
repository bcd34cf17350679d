package manifest

import (
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// validateObject checks an object's apiVersion, kind and metadata. Without this check, the getters of
// unstructured.Unstructured would silently treat a value of the wrong type as missing.
func validateObject(object map[string]any) error {
	apiVersion, err := stringField(object, "apiVersion")
	if err != nil {
		return err
	}
	if _, err := schema.ParseGroupVersion(apiVersion); err != nil {
		return fmt.Errorf("its apiVersion: %w", err)
	}
	kind, err := stringField(object, "kind")
	if err != nil {
		return err
	}
	for _, field := range []struct{ name, value string }{{"apiVersion", apiVersion}, {"kind", kind}} {
		if field.value == "" {
			return fmt.Errorf("it has no %s", field.name)
		}
	}
	if err := validateMetadata(object["metadata"]); err != nil {
		return fmt.Errorf("%s: %w", kind, err)
	}
	return nil
}

func validateMetadata(value any) error {
	metadata, ok := value.(map[string]any)
	if !ok && value != nil {
		return fmt.Errorf("its metadata is %s", describe(value))
	}
	name, err := stringField(metadata, "name")
	if err != nil {
		return err
	}
	generated, err := stringField(metadata, "generateName")
	if err != nil {
		return err
	}
	if name == "" && generated == "" {
		return errors.New("it has no metadata.name")
	}
	if _, err := stringField(metadata, "namespace"); err != nil {
		return err
	}
	for _, field := range []string{"labels", "annotations"} {
		if err := checkStringMap(metadata, field); err != nil {
			return err
		}
	}
	return nil
}

// stringField returns a string field, or "" if it is missing.
func stringField(object map[string]any, field string) (string, error) {
	value := object[field]
	s, ok := value.(string)
	if !ok && value != nil {
		return "", fmt.Errorf("its %s is %s: put it in quotes", field, describe(value))
	}
	return s, nil
}

// checkStringMap requires a field to be a map of strings. A null value is accepted, because the API server
// reads it as "".
func checkStringMap(object map[string]any, field string) error {
	value := object[field]
	entries, ok := value.(map[string]any)
	if !ok && value != nil {
		return fmt.Errorf("its %s are %s", field, describe(value))
	}
	for name := range entries {
		if _, err := stringField(entries, name); err != nil {
			return fmt.Errorf("in its %s, %w", field, err)
		}
	}
	return nil
}

// describe names a value for an error message. It leaves out the content of a string, which may be secret.
func describe(value any) string {
	switch value := value.(type) {
	case nil:
		return "null"
	case string:
		return "a string"
	case bool:
		return fmt.Sprintf("the boolean %t", value)
	case int64, float64:
		return fmt.Sprintf("the number %v", value)
	case []any:
		return "a list"
	default:
		return "an object"
	}
}
