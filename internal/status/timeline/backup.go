package timeline

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "example.com/fairlead/api/client"
)

// Export returns the entries of every Store in a namespace by the Store's name, newest first. With an error, it
// returns those that it could read.
func Export(ctx context.Context, c client.Client, namespace string) (map[string][]*api.Activity, error) {
	var list metav1.PartialObjectMetadataList
	list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("ConfigMapList"))
	err := c.List(ctx, &list, client.InNamespace(namespace), client.HasLabels{labelStore})
	all := map[string][]*api.Activity{}
	for i := range list.Items {
		name := list.Items[i].Labels[labelStore]
		if _, done := all[name]; done {
			continue
		}
		entries, readErr := (&Store{Client: c, Namespace: namespace, Name: name}).Entries(ctx)
		all[name] = entries
		if readErr != nil {
			err = readErr
		}
	}
	return all, err
}

// Import adds the exported entries that the Store lacks, and returns their number. It uses only unused segments, so
// that it never overwrites later entries. The oldest entries that do not fit are left out, and counted in `dropped`.
func (s *Store) Import(ctx context.Context, exported []*api.Activity) (added, dropped int, err error) {
	stored, err := s.list(ctx)
	if err != nil {
		return 0, 0, fmt.Errorf("list ConfigMaps %s/%s-*: %w", s.Namespace, s.Name, err)
	}
	current, err := s.Entries(ctx)
	if err != nil {
		return 0, 0, err
	}
	known := map[string]bool{}
	for _, e := range current {
		known[encoded(e)] = true
	}
	free := (segments - len(stored)) * segmentBytes
	var missing []api.Activity
	for _, e := range exported {
		line := encoded(e)
		if e == nil || known[line] {
			continue
		}
		free -= len(line) + 1
		if free < 0 {
			dropped++
			continue
		}
		missing = append(missing, *e)
	}
	slices.Reverse(missing)
	return len(missing), dropped, s.Append(ctx, missing...)
}

func encoded(e *api.Activity) string {
	line, _ := json.Marshal(e) // cannot fail for an entry that was decoded from JSON
	return string(line)
}
