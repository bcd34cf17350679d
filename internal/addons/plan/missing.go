package plan

import (
	"cmp"
	"fmt"
	"strings"

	"example.com/fairlead/internal/addons/manifest"
)

// missingOf returns the entry of a *MissingError, or "". It omits an entry that contains a secret.
func (m masker) missingOf(err error) string {
	if entry := MissingEntryOf(err); m.Text(entry) == entry {
		return entry
	}

	return ""
}

// unserved returns the error for an object whose kind neither the cluster nor the add-on provides.
func (s *session) unserved(t *target, err error) error {
	remedy := "install its CRD, or if a controller generates that from another object of this add-on, annotate this object with " + manifest.SkipDryRun
	if manifest.SkipsDryRun(t) {
		remedy = "it is applied when its kind is served"
	}

	return &MissingError{Entry: MissingKind(t.GroupVersionKind()), Err: cmp.Or(s.unservedVersion(t, err), fmt.Errorf("%w; %s", explainUnserved(err), remedy))}
}

// unservedVersion returns the error for an object whose kind the cluster serves in other versions, or else nil.
func (s *session) unservedVersion(t *target, err error) error {
	version := t.GroupVersionKind().Version
	mappings, _ := s.Mapper.RESTMappings(t.id.GroupKind) // after an error, the caller blames the whole kind

	var served []string

	for _, mapping := range mappings {
		if other := mapping.GroupVersionKind.Version; other != version {
			served = append(served, other)
		}
	}

	if len(served) == 0 {
		return nil
	}

	return fmt.Errorf("the cluster does not serve its kind as %[1]s, only as %[2]s: if %[1]s is no longer served, change the apiVersion in the source: %[3]w",
		version, strings.Join(served, " and "), err)
}
