package proxy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/temporal/wire"
)

// providerTimeout limits one provider call. It is short enough for two calls to fit in one attempt of the Claim
// activity.
const providerTimeout = 5 * time.Second

// restoration describes where a Proxy came from, in case it was restored from a backup.
type restoration struct {
	// cluster is the cluster ID that is recorded on the Proxy's instances, or empty if it is unknown.
	cluster string
	// foreign is true if the recorded cluster ID belongs to another cluster.
	foreign bool
	// problem is set if the lookup of the original Proxy's instance failed. That instance may still exist, so the
	// workflow must not create another.
	problem *wire.Problem
}

// record sets the origin annotation on dst, a copy of p that the caller will save. The annotation lets Fairlead
// recognize the Proxy after a restore from a backup.
//
// record does nothing if the cluster is unknown or foreign, or if the instance lookup failed.
func (r restoration) record(dst, p *crawl.Proxy) (changed bool) {
	return r.cluster != "" && !r.foreign && r.problem == nil && kube.SetOrigin(dst, types.UID(p.InstanceUID()), r.cluster)
}

// restore checks whether p was restored from a backup under a new UID. If so, p inherits the original Proxy's
// instance: restore records that instance in p.Status, in memory only.
func (a *Objects) restore(ctx context.Context, p *crawl.Proxy, clusterID string) restoration {
	r := restoration{cluster: kube.OriginOf(p).Cluster}
	if r.foreign = r.cluster != "" && r.cluster != clusterID; r.foreign {
		return r
	}
	candidates, err := a.restoreCandidates(ctx, p)
	if err != nil {
		r.problem = &wire.Problem{Reason: wire.ReasonUnavailable, Message: fmt.Sprintf("cannot look up the instance of the restored Proxy: %s", err)}
		return r
	}
	// Record this cluster as p's origin if p just inherited an instance or has yet to create one. If p already had
	// an instance, that instance may belong to another cluster. The provider sweep checks it and records the origin.
	if inherit(p, candidates, clusterID) || len(p.Status.Instances) == 0 && p.Spec.Mode == crawl.ModeManaged {
		r.cluster = clusterID
	}
	return r
}

// inherit looks among the candidate instances for those of the original Proxy, from which p was restored. It
// records the newest one in p.Status, and reports whether it found any.
func inherit(p *crawl.Proxy, candidates []provider.Instance, clusterID string) bool {
	candidates = slices.DeleteFunc(slices.Clone(candidates), func(inst provider.Instance) bool {
		uid := inst.Owner.UID
		return uid == string(p.UID) || inst.Name != provider.InstanceName(uid) ||
			inst.Owner != provider.Owner{Namespace: p.Namespace, Name: p.Name, UID: uid, ClusterID: clusterID}
	})
	if len(candidates) == 0 {
		return false
	}
	inst := slices.MaxFunc(candidates, func(a, b provider.Instance) int { return a.CreatedAt.Compare(b.CreatedAt) })
	p.Status.InstanceUID = inst.Owner.UID
	if len(p.Status.Instances) == 0 {
		p.Status.Instances = []crawl.InstanceRecord{{Provider: p.Spec.Provider, Place: inst.Place, Name: inst.Name, Hash: inst.Hash}}
		p.Status.ObservedReplace = p.ReplaceAsked()
	}
	// Raise both counters to the inherited instance's incarnation number, so that a later instance with the same
	// name never reuses that number. Sequence matters because the next instance is numbered Sequence + 1.
	p.Status.Current().Incarnation = max(p.Status.Current().Incarnation, inst.Incarnation)
	p.Status.Sequence = max(p.Status.Sequence, inst.Incarnation)
	return true
}

// restoreCandidates returns instances that may have belonged to the Proxy from which p was restored. It calls
// the provider only if p shows signs of a restore.
func (a *Objects) restoreCandidates(ctx context.Context, p *crawl.Proxy) ([]provider.Instance, error) {
	switch current := p.Status.Current(); {
	case current != nil && current.Name != provider.InstanceName(p.InstanceUID()):
		return a.lookUp(ctx, p, current.Provider, current.Name, current.Place)
	case current != nil, p.Status.InstanceUID != "", p.Spec.Mode == crawl.ModeExternal:
		return nil, nil
	case kube.IsRestored(p):
		return a.lookUp(ctx, p, p.Spec.Provider, provider.InstanceName(string(kube.OriginOf(p).UID)))
	case copiedWithoutOrigin(p):
		// Ignore an error from List, because p may not be a restored Proxy at all. Returning the error would
		// block the creation of its instance.
		if prov, err := a.Providers.Get(p.Spec.Provider); err == nil {
			listing, _ := CallBounded(ctx, providerTimeout, prov.List)
			return listing.Instances, nil
		}
	}
	return nil, nil
}

// copiedWithoutOrigin reports whether p appears to be restored from a backup, although it has no origin
// annotation. Older Fairlead releases did not set that annotation. The sign of such a restore is that p already
// has Fairlead's finalizer, but no workflow has written its status yet.
func copiedWithoutOrigin(p *crawl.Proxy) bool {
	return p.Status.Sequence == 0 && !p.Foreign() && kube.OriginOf(p).UID == "" && slices.Contains(p.Finalizers, crawl.Finalizer)
}

// lookUp searches the given places (zones or hosts) for the named instance. If none are given, it searches every
// place that p's spec allows. An error from one place is returned only if no other place has the instance.
func (a *Objects) lookUp(ctx context.Context, p *crawl.Proxy, providerName, name string, places ...string) ([]provider.Instance, error) {
	prov, err := a.Providers.Get(providerName)
	if err != nil {
		return nil, err
	}
	if len(places) == 0 {
		places, err = placesOf(ctx, prov, p)
	}
	type answer struct {
		instance provider.Instance
		err      error
	}
	answers := make([]answer, len(places))
	var calls sync.WaitGroup
	for i, place := range places {
		calls.Go(func() {
			answers[i].instance, answers[i].err = CallBounded(ctx, providerTimeout, func(ctx context.Context) (provider.Instance, error) {
				return prov.Get(ctx, provider.ID{Place: place, Name: name})
			})
		})
	}
	calls.Wait()
	for _, answer := range answers {
		if answer.err == nil {
			return []provider.Instance{answer.instance}, nil
		}
		if !errors.Is(answer.err, provider.ErrNotFound) {
			err = answer.err
		}
	}
	return nil, err
}
