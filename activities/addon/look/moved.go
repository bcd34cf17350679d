package look

import (
	"encoding/base64"
	"maps"
	"slices"
	"strings"

	"example.com/fairlead/activities/addon/harm"
	"example.com/fairlead/activities/addon/manifest"
)

// movedValues returns a finding if next drops a generated value of running, and generates another under a new key or in a
// new Secret. A chart that renames a key does that, and nothing records that the two belong together.
func movedValues(running, next manifest.Set) []harm.Finding {
	before := secretValues(running)
	after := secretValues(next)

	dropped := onlyGeneratedIn(before, after)
	added := onlyGeneratedIn(after, before)

	if len(dropped) == 0 || len(added) == 0 {
		return nil
	}

	place := joinLimited(dropped, ", ", maxHarm/4)

	return []harm.Finding{{Kind: harm.LostGeneratedValue, Place: place, Message: "the generated value of " + place + " is dropped, and the new " +
		joinLimited(added, ", ", maxHarm/4) + " may take its place; set the running value in the values, or check that nothing depends on it and approve"}}
}

// secretValue is the value of a key in a Secret, in base64.
type secretValue struct {
	data      string
	generated bool
}

// secretValues returns the values in the Secrets of a render, by place. A certificate or its key does not count as generated,
// because an upgrade renews it anyway.
func secretValues(set manifest.Set) map[string]secretValue {
	values := map[string]secretValue{}

	for _, o := range set.Objects {
		if o.GetKind() != "Secret" {
			continue
		}

		data, _ := o.Object["data"].(map[string]any)
		for key, value := range data {
			encoded, _ := value.(string)
			plain, _ := base64.StdEncoding.DecodeString(encoded) // the dry run reports an invalid value
			isPEM := strings.HasPrefix(string(plain), "-----BEGIN ")

			values[o.ID().String()+" .data."+key] = secretValue{data: encoded, generated: !isPEM && slices.Contains(strings.Split(o.Generated, ","), key)}
		}
	}

	return values
}

// onlyGeneratedIn returns the places of the generated values for which others has neither the place nor the value.
func onlyGeneratedIn(values, others map[string]secretValue) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(values)), func(place string) bool {
		_, hasPlace := others[place]
		hasValue := slices.ContainsFunc(slices.Collect(maps.Values(others)), func(other secretValue) bool { return other.data == values[place].data })

		return !values[place].generated || hasPlace || hasValue
	})
}
