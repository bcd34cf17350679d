package importer

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"helm.sh/helm/v3/pkg/release"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/pkg/fileutil"
)

// minEmbedded is the minimum length of a value for substring matching against Secret data. A shorter value would
// match by coincidence, so it is compared only for equality.
const minEmbedded = 4

var (
	secretKey = regexp.MustCompile(`(?i)(pass(word|wd|phrase)?|pwd|secret|token|credentials?|dsn|salt|cookie|webhook([-_.]?url)?|` +
		`(api|access|secret|private|license|encryption|signing|master|auth|account|app|routing)[-_.]?key)s?$`)
	referenceKey = regexp.MustCompile(`(?i)^existing|pullSecrets?$|bypass$`)
	secretText   = regexp.MustCompile(`://[^/\s:@]*:[^/\s@]+@|PRIVATE KEY-----|(?i:(password|passwd|secret|token|(api|access)[-_]?key)"?\s*[=:]\s*\S)`)
)

// classifier separates secret chart values from public ones. When in doubt, it treats a value as secret.
type classifier struct {
	// secrets holds the data of the release's Secrets. `public` holds the text of the release's other objects.
	secrets []string
	public  string
	// substitutes is true if the add-on substitutes ${VARIABLE} references in its values. A value with such a
	// reference must stay public, because values that are read from a Secret are not substituted.
	substitutes bool
}

func classifierFor(record *release.Release) (c classifier, err error) {
	text := record.Manifest
	for _, hook := range record.Hooks {
		text += "\n---\n" + hook.Manifest
	}

	objects, err := manifest.ParseHelmWithin(fileutil.LargeYAML.Budget(), record.Name, text)
	if errors.Is(err, fileutil.ErrYAMLLimit) {
		return c, fmt.Errorf("the manifest of revision %d of %w", record.Version, err)
	}

	if err != nil {
		return c, fmt.Errorf("the manifest of revision %d cannot be parsed", record.Version) // omit the cause, which may quote a Secret
	}
	var public strings.Builder
	for _, o := range objects {
		if o.GetKind() != kindSecret {
			_, _ = fmt.Fprintln(&public, o.Object)
		}
		for _, value := range mask.SecretsOf(o.Unstructured) {
			c.secrets = append(c.secrets, string(value))
		}
		if data, ok := o.Object["data"].(map[string]any); ok && o.GetKind() == kindSecret {
			for _, encoded := range data { // some charts take values that are already encoded
				c.secrets = append(c.secrets, fmt.Sprint(encoded))
			}
		}
	}
	c.public = public.String()
	return c, nil
}

// split divides values into a public and a private part, which yield the original when merged. Lists cannot be
// merged, so a list with one secret item is private as a whole.
func (c classifier) split(values map[string]any) (public, private map[string]any) {
	public, private = map[string]any{}, map[string]any{}
	for key, value := range values {
		nested, isMap := value.(map[string]any)
		switch {
		case !c.isSecret(key, value):
			public[key] = value
		case !isMap && c.substitutes && variable.MatchString(fmt.Sprint(value)):
			// The value is a list with a variable reference. It stays public, because the variables presumably supply
			// its secrets. A string cannot get here, because isSecret is false for a string with a reference.
			public[key] = value
		case !isMap && c.substitutes:
			private[key] = newReversal(nil, nil, "$$", "$").value(value)
		case !isMap:
			private[key] = value
		default:
			rest, secret := c.split(nested)
			if len(secret) == 0 && !variable.MatchString(fmt.Sprint(nested)) {
				rest, secret = nil, nested
			}
			setUnlessEmpty(public, key, rest)
			setUnlessEmpty(private, key, secret)
		}
	}
	return public, private
}

func setUnlessEmpty(values map[string]any, key string, nested map[string]any) {
	if len(nested) > 0 {
		values[key] = nested
	}
}

func (c classifier) isSecret(key string, value any) bool {
	switch v := value.(type) {
	case nil, bool:
		return false
	case []any:
		return slices.ContainsFunc(v, func(item any) bool { return c.isSecret(key, item) })
	case map[string]any:
		for name, item := range v {
			if c.isSecret(name, item) {
				return true
			}
		}
		name, _ := v["name"].(string) // v may be an environment variable: {name, value}
		return c.isSecret(name, v["value"]) || c.isSecret(key, v["value"])
	case float64:
		return c.isSecretText(key, fmt.Sprintf("%.0f", v))
	}
	return c.isSecretText(key, strings.TrimSpace(fmt.Sprint(value)))
}

func (c classifier) isSecretText(key, text string) bool {
	switch {
	case text == "" || c.substitutes && variable.MatchString(text):
		return false
	case secretKey.MatchString(key) && !referenceKey.MatchString(key), secretText.MatchString(text), slices.Contains(c.secrets, text):
		return true
	case len(text) < minEmbedded || strings.Contains(c.public, text):
		return false
	}
	// Templates indent or quote multi-line values, so compare line by line.
	return slices.ContainsFunc(strings.Split(text, "\n"), func(line string) bool {
		line = strings.TrimSpace(line)
		return len(line) >= minEmbedded && !strings.Contains(c.public, line) &&
			slices.ContainsFunc(c.secrets, func(s string) bool { return strings.Contains(s, line) })
	})
}
