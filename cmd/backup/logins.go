package backup

// teamLogins returns the two places that each credentialsSecretRef of a confined Addon may mean. It maps the Secret
// in the ServiceAccount's namespace to the one in Fairlead's.
func teamLogins(objects []*object, system string) map[id]id {
	logins := map[id]id{}
	for _, o := range ofKind(objects, kindAddon) {
		namespace := stringAt(o, "spec", "serviceAccountRef", "namespace")
		for _, source := range []string{"helm", "git", "oci"} {
			if name := stringAt(o, "spec", "source", source, "credentialsSecretRef", "name"); namespace != "" && name != "" {
				logins[id{kindSecret, namespace, name}] = id{kindSecret, system, name}
			}
		}
	}
	return logins
}

// missingReferences returns the objects that the given ones refer to and that `data` lacks. A team's credentials
// need to exist in only one of their two places.
func missingReferences(objects []*object, system string, data map[id]*object) []id {
	missing := references(objects, system)
	for own, fallback := range teamLogins(objects, system) {
		if data[own] != nil || data[fallback] != nil {
			delete(missing, own)
			delete(missing, fallback)
		}
	}
	for found := range data {
		delete(missing, found)
	}
	return sorted(missing)
}
