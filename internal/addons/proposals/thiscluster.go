package proposals

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/pkg/fileutil"
)

const fieldClusters = "clusters"

// placeholderStart matches the text that is special in a definition with the field clusters. A further $ escapes it.
var placeholderStart = regexp.MustCompile(`\$\{\{\s*cluster\.`)

// limitedToThisCluster returns a new definition with a selector for this cluster alone.
func (t *target) limitedToThisCluster(written string) (string, error) {
	here := t.tip.Cluster
	if here == "" {
		return "", fmt.Errorf("%w: GitSync %s does not name its cluster, so an install cannot be limited to it; set the GitSync's spec.cluster", request.ErrInvalid, t.sync.Name)
	}

	text := []byte(written)
	before := t.resolved(text)

	if before.NeedsCluster() && !before.Invalid() && !slices.Equal(t.reach(nil, text).Clusters, []string{here}) {
		return "", fmt.Errorf("%w: its field clusters does not select %s alone; change or delete that field, or do not limit the install to this cluster", request.ErrInvalid, here)
	}

	// Text such as $${{ cluster.name }} is literal without a selector, and must remain so. A real placeholder makes
	// the definition invalid until it has the selector, so that definition is not escaped.
	wasValid := before.Err == nil
	if wasValid && !before.NeedsCluster() {
		text = placeholderStart.ReplaceAll(text, []byte("$$$0"))
	}

	// Either there is nothing to add, or the validation reports the mistake.
	var want map[string]any
	if before.NeedsCluster() || before.Template == nil || fileutil.ConfigYAML.Unmarshal(text, &want) != nil || len(want) == 0 {
		return written, nil
	}

	want[fieldClusters] = []any{here}

	text, err := firstThatParsesTo(want, fieldClusters, insertions(text, fieldClusters, selectorOf(here)))
	after := t.resolved(text)

	if altered := wasValid && after.Err == nil && !reflect.DeepEqual(before.Definition, after.Definition); err != nil || altered {
		return "", fmt.Errorf("%w: cannot add `clusters: %s` without changing other values; add it to the file yourself", request.ErrInvalid, selectorOf(here))
	}

	return string(text), nil
}

// selectorOf returns the selector of one cluster. It quotes a name that YAML would alter, such as 1.10 or no.
func selectorOf(cluster string) string {
	name, _ := yaml.Marshal(cluster) // a string always encodes
	return "[" + strings.TrimSpace(string(name)) + "]"
}
