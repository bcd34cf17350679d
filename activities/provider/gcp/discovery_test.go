package gcp_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"example.com/fairlead/deploy/local/fakes/gce"
)

// discovery is Google's machine-readable description of the Compute Engine API.
type discovery struct {
	BasePath  string
	Schemas   map[string]*schema
	Resources map[string]struct {
		Methods map[string]struct {
			HTTPMethod, Path  string
			Parameters        map[string]*schema
			Request, Response *schema
		}
	}
}

type schema struct {
	Ref                         string `json:"$ref"`
	Type, Pattern               string
	Enum                        []string
	ReadOnly                    bool
	Properties                  map[string]*schema
	Items, AdditionalProperties *schema
}

var loadDiscovery = sync.OnceValues(func() (*discovery, error) {
	// go.mod selects the document's version. The result cache sees this call, but not what the go command reads.
	if _, err := os.Stat("../../../go.mod"); err != nil {
		return nil, err
	}

	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "google.golang.org/api").Output()
	if err != nil {
		return nil, err
	}
	data, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(dir)), "compute/v1/compute-api.json"))
	if err != nil {
		return nil, err
	}
	var d discovery
	return &d, json.Unmarshal(data, &d)
})

func TestDiscoveryValidationRejectsInvalidRequests(t *testing.T) {
	d, err := loadDiscovery()
	if err != nil {
		t.Fatal(err)
	}
	for _, body := range []string{
		`{"nam": "a"}`, `{"name": "A"}`, `{"status": "RUNNING"}`, `{"scheduling": {"provisioningModel": "CHEAP"}}`, `{"disks": [{"boot": "yes"}]}`,
	} {
		if d.validateBody(&schema{Ref: "Instance"}, []byte(body), true) == nil {
			t.Errorf("%s was accepted", body)
		}
	}
}

func (d *discovery) validate(x gce.Exchange) error {
	resource, name, _ := strings.Cut(x.Method, ".")
	method := d.Resources[resource].Methods[name]
	path := d.BasePath + method.Path
	for parameter, s := range method.Parameters {
		pattern := "[^/]+"
		if s.Pattern != "" {
			pattern = "(?:" + s.Pattern + ")"
		}
		path = strings.ReplaceAll(path, "{"+parameter+"}", pattern)
	}
	if x.HTTPMethod != method.HTTPMethod || !matches(path, x.URL.Path) {
		return fmt.Errorf("want %s %s", method.HTTPMethod, method.Path)
	}
	for parameter := range x.URL.Query() {
		if method.Parameters[parameter] == nil {
			return fmt.Errorf("unknown parameter %s", parameter)
		}
	}
	if err := d.validateBody(method.Request, x.Request, true); err != nil || x.Status != 200 {
		return err
	}
	return d.validateBody(method.Response, x.Reply, false)
}

func (d *discovery) validateBody(s *schema, body []byte, request bool) error {
	if s == nil && len(body) == 0 {
		return nil
	}
	var value any
	if err := json.Unmarshal(body, &value); err != nil {
		return err
	}
	return d.validateValue("body", s, value, request)
}

func (d *discovery) validateValue(path string, s *schema, value any, request bool) error {
	if s == nil || request && s.ReadOnly {
		return fmt.Errorf("%s is unknown or output only", path)
	}
	if s.Ref != "" {
		s = d.Schemas[s.Ref]
	}
	var errs []error
	valid := false
	switch v := value.(type) {
	case bool:
		valid = s.Type == "boolean"
	case float64:
		valid = s.Type == "integer" || s.Type == "number"
	case string:
		valid = s.Type == "string" && (s.Enum == nil || slices.Contains(s.Enum, v)) && (s.Pattern == "" || matches(s.Pattern, v))
	case []any:
		valid = s.Type == "array"
		for _, item := range v {
			errs = append(errs, d.validateValue(path+"[]", s.Items, item, request))
		}
	case map[string]any:
		valid = s.Type == "object"
		for key, item := range v {
			property, ok := s.Properties[key]
			if !ok {
				property = s.AdditionalProperties
			}
			errs = append(errs, d.validateValue(path+"."+key, property, item, request))
		}
	}
	if !valid {
		errs = append(errs, fmt.Errorf("%s: %v is not a valid %s", path, value, s.Type))
	}
	return errors.Join(errs...)
}

var patterns sync.Map

func matches(pattern, text string) bool {
	compiled, ok := patterns.Load(pattern)
	if !ok {
		compiled = regexp.MustCompile("^(?:" + pattern + ")$")
		patterns.Store(pattern, compiled)
	}
	return compiled.(*regexp.Regexp).MatchString(text)
}
