package health

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/manifest"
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
	// Changed is the Unix time at which a sync last changed a custom resource, or 0. Inferred progress counts only soon
	// afterwards.
	Changed int64
	// MustSettle is plan.Owned.MustSettle.
	MustSettle bool
}

// Options adapts a check to the sync that requests it. With the zero value, every object is read and judged in full.
type Options struct {
	Purpose Purpose
	// Changed has the objects whose spec the upgrade changed. It matters only with a Purpose.
	Changed map[manifest.ID]bool
	// NoRollback is true if no rollback depends on a check with a Purpose.
	NoRollback bool
	// Created, if set, has the objects that were created a moment ago. They are not read again.
	Created *manifest.CreatedObjects
	// Read has the objects that the caller has just read. They are not read again either.
	Read map[manifest.ID]*unstructured.Unstructured
}

// Check returns the health of the least healthy object. The message comes from the object's controller, so it
// may be long and contain secrets; see Brief. An object is Unknown, not Missing, if its API is unavailable or
// reading it is forbidden. An API server outage is returned as an error. The add-on's spec.healthChecks, which
// ctx carries, replace the built-in rules for their kinds.
//
// reader must read from the API server, not from a cache. mapper is queried once per kind. If it returns an API
// version that is no longer served, the objects of that kind are Unknown.
func Check(ctx context.Context, reader client.Reader, mapper meta.RESTMapper, objects []Owned, opts Options) (addons.Health, error) {
	all, err := checkAll(ctx, reader, mapper, objects, opts)
	if err != nil {
		return addons.Health{}, err
	}

	return summarize(all, func(worst finding) addons.PodFailure {
		if opts.Created.Get(worst.id) != nil { // a new workload has no pods yet
			return addons.PodFailure{}
		}

		return podProblem(ctx, reader, worst)
	}), nil
}

// Poll is a cheaper version of Check, meant for polling. It does not look for a cause in the pods. It also skips
// the kinds for which Static is true, such as ConfigMaps, so it does not notice if such an object is missing.
func Poll(ctx context.Context, reader client.Reader, mapper meta.RESTMapper, objects []Owned) (addons.Health, error) {
	checks := account.HealthChecks(ctx)
	static := func(o Owned) bool { return Static(o.GroupKind) && !HasCheck(checks, o.GroupKind) }

	all, err := checkAll(ctx, reader, mapper, slices.DeleteFunc(slices.Clone(objects), static), Options{})
	if err != nil {
		return addons.Health{}, err
	}

	return summarize(all, func(finding) addons.PodFailure { return addons.PodFailure{} }), nil
}

// Static reports whether objects of a kind are healthy as long as they exist.
func Static(kind schema.GroupKind) bool {
	return kind.Group == rbacv1.GroupName || kind.Group == "" && slices.Contains([]string{"ConfigMap", "Secret", "ServiceAccount"}, kind.Kind)
}

// finding is the verdict on one object.
type finding struct {
	Verdict

	id   manifest.ID
	pods addons.PodsCause
	// assumed is true if nothing in the object's status shows it to be ready.
	assumed bool
	// advisory is true if the verdict no longer holds dependents.
	advisory bool
	// inferred is the object's contribution to addons.Health.Inferred.
	inferred addons.Inference
	// selector selects the object's pods. It is nil unless the object is a workload.
	selector map[string]any
	// podProblem is nil unless the verdict has already listed those pods.
	podProblem *addons.PodFailure
}

// checkAll returns a finding for each object, in order.
func checkAll(ctx context.Context, reader client.Reader, mapper meta.RESTMapper, objects []Owned, opts Options) ([]finding, error) {
	kinds := mapKinds(ctx, reader, mapper, objects)
	all := make([]finding, len(objects))
	g, groupCtx := errgroup.WithContext(ctx)
	g.SetLimit(parallelReads)

	for i, o := range objects {
		g.Go(func() (err error) {
			all[i], err = checkObject(groupCtx, reader, kinds[o.GroupKind], o, opts)
			if err != nil {
				return fmt.Errorf("check the health of %s: %w", o.ID, err)
			}

			return nil
		})
	}

	err := g.Wait()

	// An aggregated API is unavailable while its only pod moves to another node.
	for i, f := range all {
		unavailable := f.id.Kind == "APIService" && f.Status == addons.HealthDegraded
		if unavailable && slices.ContainsFunc(all, func(other finding) bool { return other.pods == addons.PodsStarting }) {
			all[i].Status = addons.HealthProgressing
			all[i].pods = addons.PodsStarting
		}
	}

	return all, err
}

func (f finding) isStillPending() bool { return f.inferred == addons.InferredPending }

func (f finding) hasProblem() bool { return f.Status != addons.HealthHealthy && !f.isStillPending() }

// rank orders findings by severity. Of equal ones, that which holds dependents ranks higher.
func (f finding) rank() int {
	if f.advisory {
		return 2*severity(f.Status) - 1
	}

	return 2 * severity(f.Status)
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

// summarize returns the combined health. causeOf returns why the worst object's pods do not run, if it knows.
func summarize(all []finding, causeOf func(finding) addons.PodFailure) addons.Health {
	var unhealthy []finding

	assumed := sets.New[string]()
	causes := map[addons.PodsCause]int{}

	// An object that is still pending holds nothing, so it must not alter the verdict on objects that have a problem.
	if slices.ContainsFunc(all, finding.hasProblem) {
		all = slices.DeleteFunc(slices.Clone(all), finding.isStillPending)
	}

	for _, f := range all {
		if f.Status != addons.HealthHealthy {
			unhealthy = append(unhealthy, f)
			causes[f.pods]++
		} else if f.assumed {
			assumed.Insert(f.id.Kind)
		}
	}

	if len(unhealthy)+len(assumed) == 0 {
		return addons.Health{Status: addons.HealthHealthy}
	} else if len(unhealthy) == 0 {
		return addons.Health{Status: addons.HealthHealthy, Message: "health is assumed for " + strings.Join(sets.List(assumed), ", ")}
	}

	worst := slices.MaxFunc(unhealthy, func(a, b finding) int { return a.rank() - b.rank() })
	h := addons.Health{Status: worst.Status, Message: fmt.Sprintf("%s %s: %s", worst.id.Kind, qualifiedName(worst.id), oneLine(worst.Message))}
	h.Advisory = !slices.ContainsFunc(unhealthy, func(f finding) bool { return !f.advisory })

	for _, f := range unhealthy {
		h.Inferred = cmp.Or(h.Inferred, f.inferred)
	}

	others := len(unhealthy) - 1

	// The worst object may only suffer from another's pods, as an APIService does.
	culprit := slices.IndexFunc(unhealthy, func(f finding) bool { return f.podProblem != nil && f.podProblem.Message != "" && f.id != worst.id })

	if cause := causeOf(worst); cause.Message != "" {
		h.Cause = cause
		h.Message += "; " + oneLine(cause.String())
	} else if culprit >= 0 {
		f := unhealthy[culprit]
		h.Cause = *f.podProblem
		h.Message += fmt.Sprintf("; %s %s: %s", f.id.Kind, qualifiedName(f.id), oneLine(h.Cause.String()))
		others--
	}

	h.Cause.Message = oneLine(h.Cause.Message)

	if others > 0 {
		h.Message += fmt.Sprintf("; and %d more", others)
	}

	if causes[addons.PodsFailing] > 0 {
		h.Pods = addons.PodsFailing
	} else if causes[addons.PodsStarting] == len(unhealthy) {
		h.Pods = addons.PodsStarting
	}

	return h
}

func qualifiedName(id manifest.ID) string {
	if id.Namespace == "" {
		return id.Name
	}
	return id.Namespace + "/" + id.Name
}
