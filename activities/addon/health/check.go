package health

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/internal/created"
	"example.com/fairlead/activities/addon/manifest"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/healthcheck"
)

// parallelReads bounds the load on the API server, and how many objects are in memory.
const parallelReads = 8

// Owned is an object of an add-on's inventory.
type Owned struct {
	manifest.ID

	// UID is the object's UID when it was applied. If it is empty, any object with the name matches.
	UID types.UID
	// Ends is set for an object that the cluster deletes when it completes, such as a Job with a TTL. Such an
	// object counts as healthy if it no longer exists.
	Ends bool
}

// Check returns the health of the least healthy object. The message comes from the object's controller, so it
// may be long and contain secrets; see Brief. An object is Unknown, not Missing, if its API is unavailable or
// reading it is forbidden. An API server outage is returned as an error. The add-on's spec.healthChecks, which
// ctx carries, replace the built-in rules for their kinds.
//
// reader must read from the API server, not from a cache. mapper is queried once per kind. If it returns an API
// version that is no longer served, the objects of that kind are Unknown.
func Check(ctx context.Context, reader client.Reader, mapper meta.RESTMapper, objects []Owned) (addons.Health, error) {
	sum, err := summarize(ctx, reader, mapper, objects)
	if err != nil {
		return addons.Health{}, err
	}
	if created.Get(ctx, sum.worst.id) != nil { // a new workload has no pods yet
		return sum.health(""), nil
	}
	return sum.health(podProblem(ctx, reader, sum.worst)), nil
}

// Progress is a cheaper version of Check, meant for polling. It does not look for a cause in the pods. It also skips
// the kinds for which Static is true, such as ConfigMaps, so it does not notice if such an object is missing.
func Progress(ctx context.Context, reader client.Reader, mapper meta.RESTMapper, objects []Owned) (addons.HealthStatus, error) {
	checks := account.HealthChecks(ctx)
	static := func(o Owned) bool { return Static(o.GroupKind) && !healthcheck.Applies(checks, o.GroupKind) }
	sum, err := summarize(ctx, reader, mapper, slices.DeleteFunc(slices.Clone(objects), static))
	if err != nil {
		return "", err
	}
	return sum.health("").Status, nil
}

// Static reports whether objects of a kind are healthy as long as they exist.
func Static(kind schema.GroupKind) bool {
	return kind.Group == rbacv1.GroupName || kind.Group == "" && slices.Contains([]string{"ConfigMap", "Secret", "ServiceAccount"}, kind.Kind)
}

func summarize(ctx context.Context, reader client.Reader, mapper meta.RESTMapper, objects []Owned) (*summary, error) {
	kinds := mapKinds(ctx, mapper, objects)
	var sum summary
	g, groupCtx := errgroup.WithContext(ctx)
	g.SetLimit(parallelReads)
	for i, o := range objects {
		g.Go(func() error {
			v, live, err := checkObject(groupCtx, reader, kinds[o.GroupKind], o)
			if err != nil {
				return fmt.Errorf("check the health of %s: %w", o.ID, err)
			}
			sum.add(finding{Verdict: v, id: o.ID, index: i, selector: selectorOf(live)})
			return nil
		})
	}
	return &sum, g.Wait()
}

// finding is the verdict on one object, with its index in the inventory.
type finding struct {
	Verdict

	id    manifest.ID
	index int
	// selector selects the object's pods. It is nil unless the object is a workload.
	selector map[string]any
}

// summary counts unhealthy findings and retains the worst. Findings may arrive in any order.
type summary struct {
	mu        sync.Mutex
	worst     finding
	unhealthy int
}

func (s *summary) add(f finding) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f.Status == addons.HealthHealthy {
		return
	}
	s.unhealthy++
	if s.unhealthy == 1 || f.worseThan(s.worst) {
		s.worst = f
	}
}

func (f finding) worseThan(other finding) bool {
	a, b := severity(f.Status), severity(other.Status)
	return a > b || a == b && f.index < other.index
}

func severity(s addons.HealthStatus) int {
	switch s {
	case addons.HealthMissing:
		return 4
	case addons.HealthDegraded:
		return 3
	case addons.HealthProgressing:
		return 2
	case addons.HealthUnknown:
		return 1
	default:
		return 0
	}
}

// health returns the combined health. cause, if set, is appended to the worst object's message.
func (s *summary) health(cause string) addons.Health {
	if s.unhealthy == 0 {
		return addons.Health{Status: addons.HealthHealthy}
	}
	message := fmt.Sprintf("%s %s: %s", s.worst.id.Kind, qualifiedName(s.worst.id), oneLine(s.worst.Message))
	if cause != "" {
		message += "; " + oneLine(cause)
	}
	if others := s.unhealthy - 1; others > 0 {
		message += fmt.Sprintf("; and %d more", others)
	}
	return addons.Health{Status: s.worst.Status, Message: message}
}

func qualifiedName(id manifest.ID) string {
	if id.Namespace == "" {
		return id.Name
	}
	return id.Namespace + "/" + id.Name
}
