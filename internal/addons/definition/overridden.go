package definition

import "strings"

// Overrides reports whether an override that selects the cluster sets a field of helm, git or oci, such as helm.version.
func (t *Template) Overrides(c *Cluster, field string) bool {
	section, name, _ := strings.Cut(field, ".")

	for _, o := range matching(t.overrides, c) {
		if fields, _ := o.fields[section].(map[string]any); fields[name] != nil {
			return true
		}
	}

	return false
}
