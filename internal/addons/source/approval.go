package source

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/render"
)

// unavailableAPIs returns the APIServices that are unavailable. It checks only if API discovery was incomplete
// (in.partial is set). If every APIService turns out to be available, the outage that affected discovery may be
// over. In that case, unavailableAPIs repeats discovery, and updates in.capabilities and in.partial.
func (s *Sources) unavailableAPIs(ctx context.Context, in *inputs) ([]any, error) {
	if in.partial == "" {
		return nil, nil
	}
	// This is part of API discovery, and must not require a cluster-wide permission of a confined add-on.
	list, err := s.Cluster.Lookup(account.Unconfined(ctx), render.Question{APIVersion: "apiregistration.k8s.io/v1", Kind: "APIService"})
	if err != nil {
		return nil, fmt.Errorf("list APIServices: %w", err)
	}
	services, _ := list["items"].([]any)
	services = slices.DeleteFunc(services, isAvailable)
	if len(services) == 0 {
		s.Cluster.Refresh()
		in.capabilities, in.partial, err = s.Cluster.Capabilities(ctx)
	}
	return services, err
}

// dependsOn reports whether the chart or its values mention the API group of one of the given APIServices. The
// caller passes the unavailable ones. The add-on's own APIServices do not count: otherwise a broken one could hold
// up the very change that removes it.
func (r *rendering) dependsOn(services []any) bool {
	return slices.ContainsFunc(services, func(item any) bool {
		service, _ := item.(map[string]any)
		if (&unstructured.Unstructured{Object: service}).GetLabels()[addons.LabelAddon] == r.addon.Name {
			return false
		}
		group, _, _ := unstructured.NestedString(service, "spec", "group")
		files, err := render.FilesMatching(r.chart.Archive, regexp.MustCompile(regexp.QuoteMeta(group+"/")))
		return err != nil || len(files) > 0 || strings.Contains(fmt.Sprint(r.req.Values), group+"/")
	})
}

func isAvailable(apiService any) bool {
	fields, _ := apiService.(map[string]any)
	conditions, _, _ := unstructured.NestedSlice(fields, "status", "conditions")
	return slices.ContainsFunc(conditions, func(c any) bool {
		condition, _ := c.(map[string]any)
		return condition["type"] == "Available" && condition["status"] == "True"
	})
}
