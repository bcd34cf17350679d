package cluster

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/restmapper"

	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/pkg/text"
)

const (
	// discoveryTTL is how long discovery data is reused, since many add-ons are rendered in a row.
	discoveryTTL = 30 * time.Second
	// minRefreshAge is how old the data must be before an unknown kind triggers another discovery.
	minRefreshAge = 5 * time.Second
	// maxPartialBytes limits the length of the message that lists the API groups whose discovery failed.
	maxPartialBytes = 500
)

// apiSnapshot is an immutable snapshot of API discovery.
type apiSnapshot struct {
	render.Capabilities

	mapper meta.RESTMapper
	failed map[schema.GroupVersion]error
	at     time.Time
}

// discoveryCache caches the result of API discovery.
type discoveryCache struct {
	client *discovery.DiscoveryClient
	now    func() time.Time
	// lock guards last and is held during discovery. It is a channel so that waiting can be cancelled.
	lock chan struct{}
	last *apiSnapshot
}

func newDiscoveryCache(c *discovery.DiscoveryClient, now func() time.Time) *discoveryCache {
	return &discoveryCache{client: c, now: now, lock: make(chan struct{}, 1)}
}

// invalidate clears the cache. If a discovery is in progress, it waits and discards that result too.
func (c *discoveryCache) invalidate() {
	c.lock <- struct{}{}
	c.last = nil
	<-c.lock
}

// get returns discovery data no older than age. Concurrent callers share one discovery.
func (c *discoveryCache) get(ctx context.Context, age time.Duration) (*apiSnapshot, error) {
	select {
	case c.lock <- struct{}{}:
		defer func() { <-c.lock }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if c.last != nil && c.now().Sub(c.last.at) < age {
		return c.last, nil
	}
	discovered, err := c.discover(ctx)
	if err != nil {
		return nil, fmt.Errorf("discover the API server's version and kinds: %w", err)
	}
	c.last = discovered
	return discovered, nil
}

// cached returns the last discovery data, whatever its age.
func (c *discoveryCache) cached(ctx context.Context) (*apiSnapshot, error) {
	return c.get(ctx, math.MaxInt64)
}

func (c *discoveryCache) discover(ctx context.Context) (*apiSnapshot, error) {
	ctx = account.Unconfined(ctx) // all add-ons share the result, and every account may read it
	version, err := c.client.ServerVersionWithContext(ctx)
	if err != nil {
		return nil, err
	}
	at := c.now()
	groups, resources, err := c.client.ServerGroupsAndResourcesWithContext(ctx)
	failed := &discovery.ErrGroupDiscoveryFailed{}
	if err != nil && !errors.As(err, &failed) {
		return nil, err
	}
	return &apiSnapshot{
		Capabilities: render.Capabilities{KubeVersion: version.GitVersion, APIVersions: apiVersions(groups, resources)},
		mapper:       restmapper.NewDiscoveryRESTMapper(grouped(groups, resources)),
		failed:       failed.Groups, at: at,
	}, nil
}

// apiVersions returns Helm's .Capabilities.APIVersions, with entries such as apps/v1 and apps/v1/Deployment.
func apiVersions(groups []*metav1.APIGroup, resources []*metav1.APIResourceList) []string {
	var all []string
	for _, group := range groups {
		for _, v := range group.Versions {
			all = append(all, v.GroupVersion)
		}
	}
	for _, list := range resources {
		for _, r := range list.APIResources {
			all = append(all, path.Join(list.GroupVersion, r.Kind))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func grouped(groups []*metav1.APIGroup, resources []*metav1.APIResourceList) []*restmapper.APIGroupResources {
	byVersion := map[string][]metav1.APIResource{}
	for _, list := range resources {
		byVersion[list.GroupVersion] = list.APIResources
	}
	all := make([]*restmapper.APIGroupResources, 0, len(groups))
	for _, group := range groups {
		in := &restmapper.APIGroupResources{Group: *group, VersionedResources: map[string][]metav1.APIResource{}}
		for _, v := range group.Versions {
			if kinds, ok := byVersion[v.GroupVersion]; ok {
				in.VersionedResources[v.Version] = kinds
			}
		}
		all = append(all, in)
	}
	return all
}

// partial describes the groups whose discovery failed, or returns "".
func (a *apiSnapshot) partial() string {
	if len(a.failed) == 0 {
		return ""
	}
	var why []string
	for gv, err := range a.failed {
		why = append(why, fmt.Sprintf("%s (%v)", gv, err))
	}
	slices.Sort(why)
	return text.Head("API discovery failed for "+strings.Join(why, ", "), maxPartialBytes, "…")
}

// failure returns the discovery error for a group, or nil.
func (a *apiSnapshot) failure(group string) error {
	failed := map[schema.GroupVersion]error{}
	for gv, err := range a.failed {
		if gv.Group == group {
			failed[gv] = err
		}
	}
	if len(failed) == 0 {
		return nil
	}
	return &discovery.ErrGroupDiscoveryFailed{Groups: failed}
}
