package follow

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/promotion"
)

// randomValue returns a value with so few different words that lines and entries repeat.
func randomValue(r *rand.Rand, depth int) any {
	var list []any
	var lines []string

	switch kind := r.IntN(5); {
	case depth == 0, kind == 0:
		return []any{"a", "b", int64(1), "1", true, "true"}[r.IntN(6)]
	case kind == 1:
		for range 2 + r.IntN(4) {
			lines = append(lines, []string{"[a]", "[b]", "on = true", "on = false", "x = 1", "x = 2"}[r.IntN(6)])
		}
		return strings.Join(lines, "\n")
	case kind == 2:
		for range 1 + r.IntN(3) {
			list = append(list, map[string]any{"name": fmt.Sprint("n", r.IntN(3)), "value": randomValue(r, depth-1)})
		}
	case kind == 3:
		for range 1 + r.IntN(3) {
			list = append(list, map[string]any{"verbs": randomValue(r, depth-1), "to": randomValue(r, 0)})
		}
	default:
		for range 1 + r.IntN(4) {
			list = append(list, randomValue(r, depth-1))
		}
	}

	return list
}

// mutate returns a copy of a value with one part swapped, repeated, removed or replaced.
func mutate(r *rand.Rand, value any) any {
	switch value := value.(type) {
	case string:
		if lines := strings.Split(value, "\n"); len(lines) > 1 {
			return strings.Join(rearrange(r, lines), "\n")
		}
	case []any:
		if r.IntN(2) == 0 {
			return rearrange(r, value)
		}
		list := slices.Clone(value)
		i := r.IntN(len(list))
		list[i] = mutate(r, list[i])

		return list
	case map[string]any:
		if name, named := value["name"]; named {
			return map[string]any{"name": name, "value": mutate(r, value["value"])}
		}
		return map[string]any{"verbs": mutate(r, value["verbs"]), "to": value["to"]}
	}

	return randomValue(r, 0)
}

func rearrange[T any](r *rand.Rand, list []T) []T {
	list = slices.Clone(list)
	i := r.IntN(len(list))
	j := r.IntN(len(list))

	switch n := r.IntN(4); {
	case n == 0:
		return slices.Insert(list, i, list[j])
	case n == 1 && len(list) > 1:
		return slices.Delete(list, i, i+1)
	case n == 2:
		list[i] = list[j]
	default:
		list[i], list[j] = list[j], list[i]
	}

	return list
}

func fieldsWith(workers string, value any) []promotion.Field {
	object := map[string]any{"apiVersion": "v1", "kind": "Thing", "metadata": map[string]any{"name": "t"}, "workers": workers, "spec": value}
	return fieldsOf(manifest.Set{Objects: []manifest.Object{{Unstructured: &unstructured.Unstructured{Object: object}}}}, nil, nil)
}

// Another field of each change has soaked, and must not vouch for the difference.
func TestEveryDifferenceBetweenTwoRendersIsJudged(t *testing.T) {
	for seed := range uint64(1500) {
		r := rand.New(rand.NewPCG(77, seed))
		before := randomValue(r, 3)

		after := mutate(r, before)
		if r.IntN(2) == 0 {
			after = mutate(r, after)
		}

		if reflect.DeepEqual(before, after) {
			continue
		}

		running := rendered{fields: fieldsWith("two", before)}
		soaked := rendered{fields: fieldsWith("four", before)}
		proposed := rendered{fields: fieldsWith("four", after)}
		change, _ := json.Marshal([]any{before, after}) // the values are JSON

		if v := verdict(t, []rendered{running, soaked}, false, running, proposed); v.Waits == "" {
			t.Errorf("seed %d: %s counts as tested, although staging never had it", seed, change)
		}

		if v := verdict(t, []rendered{running, soaked, proposed}, true, running, proposed); v.Cause != addons.HoldRejected {
			t.Errorf("seed %d: %s is not rejected, although it has failed in staging", seed, change)
		}

		if v := verdict(t, []rendered{running, proposed}, false, running, proposed); v.Waits != "" {
			t.Errorf("seed %d: the verdict on %s is %+v, although it has soaked", seed, change, v)
		}
	}
}
