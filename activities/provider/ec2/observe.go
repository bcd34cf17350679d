package ec2

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
)

// visibilityDelay is how long after an attempt's deadline its instance may still be unlisted. That deadline is about
// 90 s after the request, and AWS advises waiting for up to five minutes in all.
const visibilityDelay = 210 * time.Second

// interruptionCodes are the statuses of a Spot request whose instance has an interruption notice. When EC2 needs
// the capacity back, it sets instance-terminated-no-capacity at once, although the instance runs for two more minutes.
var interruptionCodes = []string{"marked-for-termination", "instance-terminated-no-capacity", "instance-terminated-by-price"}

// Get returns the instance. It returns ErrNotFound if the instance is terminated, or if this cluster does not own it.
func (b *backend) Get(ctx context.Context, id provider.ID) (provider.Instance, error) {
	ref, err := locate(id)
	if err != nil {
		return provider.Instance{}, err
	}
	owned, err := b.findOwned(ctx, ref)
	if err != nil {
		return provider.Instance{}, err
	}
	if len(owned) == 0 {
		return provider.Instance{}, fmt.Errorf("%s in %s: %w", ref.name, ref.zone, provider.ErrNotFound)
	}
	return b.observe(ref.scope, owned[0]), nil
}

// List returns this provider's instances in the region.
func (b *backend) List(ctx context.Context) (provider.Listing, error) {
	at, err := b.home(ctx)
	if err != nil {
		return provider.Listing{}, err
	}
	all, err := b.describe(ctx, at, b.mine().filter("instance-state-name", existingStates...), nil)
	if asAPIError(err).status >= http.StatusInternalServerError { // An outage of one zone can fail the whole list.
		return provider.Listing{Incomplete: map[string]string{at.region: err.Error()}}, nil
	}
	var listing provider.Listing
	listed := map[provider.ID]bool{}
	for _, i := range b.owned(all) {
		if inst := b.observe(at, i); !listed[inst.ID] {
			listed[inst.ID] = true
			listing.Instances = append(listing.Instances, inst)
		}
	}
	return listing, err
}

// VisibilityDelay implements provider.LateLister. A listed instance does not end the wait: once it is terminated, a
// slow attempt skips its client token and launches another.
func (*backend) VisibilityDelay() time.Duration { return visibilityDelay }

// Interruptions returns the Spot Instances in the region that EC2 is reclaiming or has just reclaimed.
func (b *backend) Interruptions(ctx context.Context) (map[string]string, error) {
	at, err := b.home(ctx)
	if err != nil {
		return nil, err
	}
	notices := map[string]string{}
	for q := (query{"MaxResults": pageSize}).filter("status-code", interruptionCodes...); ; {
		var page struct {
			Instances []string `xml:"spotInstanceRequestSet>item>instanceId"`
			Next      string   `xml:"nextToken"`
		}
		if err := b.call(ctx, at, "DescribeSpotInstanceRequests", q, &page); err != nil {
			return nil, err
		}
		for _, id := range page.Instances {
			notices[id] = "EC2 is reclaiming the Spot Instance"
		}
		if page.Next == "" {
			return notices, nil
		}
		q["NextToken"] = page.Next
	}
}

// mine returns a query for the resources of this provider.
func (b *backend) mine() query {
	return query{}.filter("tag:"+cloud.MarkCluster, b.marks.Cluster).filter("tag:"+cloud.MarkProvider, b.marks.Provider)
}

func (b *backend) findOwned(ctx context.Context, ref instanceRef) ([]instance, error) {
	all, err := b.lookup(ctx, ref)
	return b.owned(all), err
}

// owned returns this cluster's instances that are not terminated. EC2 does not keep names unique, so the order
// decides which one represents its name: the oldest that is not shutting down.
func (b *backend) owned(all []instance) []instance {
	all = slices.DeleteFunc(slices.Clone(all), func(i instance) bool {
		return i.State == stateTerminated || !b.marks.Owns(i.name(), i.Tags.values())
	})
	slices.SortFunc(all, func(x, y instance) int {
		switch {
		case x.ending() == y.ending():
			return cmp.Or(x.Launched.Compare(y.Launched), cmp.Compare(x.ID, y.ID))
		case x.ending():
			return 1
		}
		return -1
	})
	return all
}

func (b *backend) observe(at scope, i instance) provider.Instance {
	inst, port := b.marks.Read(i.Tags.values())
	inst.ID = provider.ID{Place: at.account + "/" + i.Zone, Name: i.name()}
	inst.ProviderID, inst.CreatedAt = i.ID, i.Launched
	switch {
	case i.State == statePending:
		inst.State, inst.Message = provider.Provisioning, "the instance is pending"
	case i.State != stateRunning:
		// A stopped instance would get another address when it starts, so it is recreated like any other.
		inst.State, inst.Message = provider.Stopped, cmp.Or(i.Reason, "the instance is "+i.State)
	case i.PublicIP == "":
		inst.State, inst.Message = provider.Provisioning, "the instance has no public IPv4 address"
	case b.settings.InternalAddress:
		inst.State, inst.Host, inst.Port, inst.ExitIP = provider.Running, i.PrivateIP, port, i.PublicIP
	default:
		inst.State, inst.Host, inst.Port = provider.Running, i.PublicIP, port
	}
	return inst
}
