package chartsecrets

import (
	"slices"
	"strings"
)

// state is the data of the Secret that records the current credentials, and the fingerprints of the retired ones.
type state map[string][]byte

// complete gives data a value for c, and reports whether it had to replace a retired one.
func (s state) complete(component string, c credential, data map[string][]byte) (wasRetired bool, err error) {
	found := fingerprint(data[c.keys[0]])
	wasRetired = slices.Contains(s.retired(component), found)

	var values [][]byte

	switch {
	case found == "":
		values, err = c.generate()
	case wasRetired:
		for _, key := range c.keys {
			values = append(values, s[component+"."+key])
		}
	}

	for i, value := range values {
		data[c.keys[i]] = value
	}

	return wasRetired, err
}

// record makes the value in data the current one. It retires the earlier one, and any other in alsoKnown.
func (s state) record(component string, c credential, data map[string][]byte, alsoKnown ...string) {
	current := fingerprint(data[c.keys[0]])

	for _, earlier := range append(alsoKnown, fingerprint(s[component+"."+c.keys[0]])) {
		if earlier != "" && earlier != current && !slices.Contains(s.retired(component), earlier) {
			s[retiredKey(component)] = slices.Concat(s[retiredKey(component)], []byte(earlier+"\n"))
		}
	}

	for _, key := range c.keys {
		s[component+"."+key] = data[key]
	}
}

func (s state) retired(component string) []string {
	return strings.Fields(string(s[retiredKey(component)]))
}

func retiredKey(component string) string { return "retired-" + component }
