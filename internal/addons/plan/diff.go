package plan

import (
	"sigs.k8s.io/yaml"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/pkg/linediff"
)

// diff returns a unified diff of an object, with secrets masked. live is nil for a creation, and planned is nil
// for a deletion. The diff is never cut, because the plan is the only place where an approver can read it.
func (s *session) diff(id manifest.ID, live, planned map[string]any) string {
	rendered := []manifest.Object{s.before[id]}
	if t := s.index.byID[id]; t != nil {
		rendered = append(rendered, t.Object)
	}
	live, planned = s.mask.objects(id.GroupKind, live, planned, rendered...)

	return linediff.Unified("live", "planned", toYAML(live), toYAML(planned))
}

func toYAML(object map[string]any) string {
	if object == nil {
		return ""
	}
	data, err := yaml.Marshal(object)
	if err != nil {
		panic(err) // objects came from JSON
	}
	return string(data)
}
