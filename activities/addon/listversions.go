package addon

import (
	"context"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/metadata"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

const (
	listTimeout = 30 * time.Second
	pageSize    = 500
)

// listVersions returns a function that gives the resourceVersion of an add-on's object, or "" if the object is missing,
// has no add-on label or cannot be listed. The function lists each kind once, and is safe for concurrent use.
func listVersions(ctx context.Context, client metadata.Interface, mapper meta.RESTMapper) func(manifest.ID) string {
	var mu sync.Mutex
	lists := map[schema.GroupKind]func() map[manifest.ID]string{}
	return func(id manifest.ID) string {
		mu.Lock()
		list := lists[id.GroupKind]
		if list == nil {
			list = sync.OnceValue(func() map[manifest.ID]string { return listKind(ctx, client, mapper, id.GroupKind) })
			lists[id.GroupKind] = list
		}
		mu.Unlock()
		return list()[id]
	}
}

func listKind(ctx context.Context, client metadata.Interface, mapper meta.RESTMapper, kind schema.GroupKind) map[manifest.ID]string {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	mapping, err := mapper.RESTMapping(kind)
	if err != nil {
		return nil
	}
	versions := map[manifest.ID]string{}
	options := metav1.ListOptions{LabelSelector: addons.LabelAddon, Limit: pageSize}
	for {
		page, err := client.Resource(mapping.Resource).List(ctx, options)
		if err != nil {
			return nil
		}
		for _, o := range page.Items {
			versions[manifest.ID{GroupKind: kind, Namespace: o.Namespace, Name: o.Name}] = o.ResourceVersion
		}
		if page.Continue == "" {
			return versions
		}
		options.Continue = page.Continue
	}
}
