package appset

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"text/template"

	"github.com/Masterminds/sprig/v3"
	kjson "k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/internal/pkg/fileutil"
)

var (
	placeholder = regexp.MustCompile(`(?s)\{\{.*?\}\}`)
	notInName   = regexp.MustCompile(`[^-a-z0-9.]`)
)

// renderMap returns a copy of m with every key and string rendered.
func (e *expansion) renderMap(m map[string]any, p params) (map[string]any, error) {
	out := make(map[string]any, len(m))
	for key, value := range m {
		name, err := e.renderText(key, p)
		if err != nil {
			return nil, err
		}
		if out[name], err = e.renderValue(value, p); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (e *expansion) renderValue(value any, p params) (_ any, err error) {
	if err := e.count(1); err != nil {
		return nil, err
	}

	switch v := value.(type) {
	case string:
		return e.renderText(v, p)
	case map[string]any:
		return e.renderMap(v, p)
	case []any:
		out := make([]any, len(v))
		for i := range v {
			if out[i], err = e.renderValue(v[i], p); err != nil {
				return nil, err
			}
		}
		return out, nil
	}
	return value, nil
}

// renderText fills in a template. Without goTemplate, an unknown parameter is left as it is.
func (e *expansion) renderText(text string, p params) (string, error) {
	if !strings.Contains(text, "{{") {
		return text, nil
	}

	if !e.GoTemplate {
		filled := placeholder.ReplaceAllStringFunc(text, func(tag string) string {
			if value, ok := p[strings.TrimSpace(tag[2:len(tag)-2])].(string); ok && e.countText(len(value)) == nil {
				return value
			}

			return tag
		})

		return filled, e.countText(len(text))
	}

	t, err := e.parse(text)
	if err != nil {
		return "", err
	}

	out := &output{expansion: e}
	err = t.Execute(out, p)

	return out.written.String(), err
}

func (e *expansion) parse(text string) (*template.Template, error) {
	key := [2]string{text, strings.Join(e.GoTemplateOptions, ",")}
	if t := e.parsed[key]; t != nil {
		return t, nil
	}

	t := template.New("").Funcs(functions())
	for _, option := range e.GoTemplateOptions {
		switch option {
		case "missingkey=default", "missingkey=invalid", "missingkey=zero", "missingkey=error":
			t.Option(option)
		default:
			return nil, fmt.Errorf("unknown goTemplateOptions entry %q", option)
		}
	}

	t, err := t.Parse(text)
	e.parsed[key] = t

	return t, err
}

// countText adds n bytes of output, and returns an error once there are too many.
func (e *expansion) countText(n int) error {
	e.text += n
	if e.text > maxText {
		return fmt.Errorf("the ApplicationSet exceeds the limit of %d MiB of text from its templates; split it", maxText>>20)
	}

	return nil
}

// output collects the text of one template, within maxText.
type output struct {
	expansion *expansion
	written   strings.Builder
}

// Write implements io.Writer.
func (o *output) Write(text []byte) (int, error) {
	if err := o.expansion.countText(len(text)); err != nil {
		return 0, err
	}

	return o.written.Write(text)
}

func functions() template.FuncMap {
	f := sprig.TxtFuncMap()
	delete(f, "env")
	delete(f, "expandenv")
	delete(f, "getHostByName")
	f["normalize"] = normalize
	f["toYaml"] = func(v any) (string, error) {
		text, err := yaml.Marshal(v)
		return strings.TrimSuffix(string(text), "\n"), err
	}
	f["fromYaml"] = fromYAML[map[string]any]
	f["fromYamlArray"] = fromYAML[[]any]
	return f
}

// normalize turns name into a DNS subdomain.
func normalize(name string) string {
	name = notInName.ReplaceAllString(strings.ToLower(name), "-")
	return strings.Trim(name[:min(len(name), 253)], "-.")
}

// convert encodes `from` as JSON and decodes the result into `to`. Integers stay exact.
func convert(from, to any) error {
	text, err := json.Marshal(from)
	if err != nil {
		return err
	}
	return kjson.Unmarshal(text, to)
}

// flatten adds the scalars of value to out, under keys such as a.b.0.
func flatten(out params, key string, value any) {
	prefix := strings.TrimPrefix(key+".", ".")
	switch v := value.(type) {
	case map[string]any:
		for name, nested := range v {
			flatten(out, prefix+name, nested)
		}
	case []any:
		for i, nested := range v {
			flatten(out, fmt.Sprint(prefix, i), nested)
		}
	default:
		out[key] = fmt.Sprint(v)
	}
}

func fromYAML[T any](text string) (T, error) {
	var value T
	err := fileutil.ConfigYAML.Unmarshal([]byte(text), &value)
	return value, err
}
