package ec2

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// networkTimeout is shorter than the deadline of Places, so that its caller gets the cause or the last result.
const networkTimeout = 4 * time.Second

var errSubnets = errors.New("set ec2.subnets to one public subnet for each zone")

// network describes where new instances can be created.
type network struct {
	scope
	// subnets has the subnet of each zone.
	subnets map[string]subnet
}

type subnet struct {
	ID   string `xml:"subnetId"`
	VPC  string `xml:"vpcId"`
	Zone string `xml:"availabilityZone"`
}

// Places returns one "account/zone" for each zone in the spec, or else for each zone that has a subnet.
func (b *backend) Places(ctx context.Context, _ string, spec *crawl.ProxySpec) ([]string, error) {
	n, err := b.network(ctx)
	if err != nil {
		// Drop the error class. The fix may be in the account, and then nothing would retry a permanent error.
		return nil, errors.New(err.Error())
	}
	zones := ptr.Deref(spec.EC2, crawl.EC2Settings{}).Zones
	for _, zone := range zones {
		if _, ok := n.subnets[zone]; !ok {
			return nil, fmt.Errorf("spec.ec2.zones: the provider has no subnet in %q; its zones are %s: %w", zone, strings.Join(n.zones(), ", "), provider.ErrPermanent)
		}
	}
	if len(zones) == 0 {
		zones = n.zones()
	}
	return cloud.Places(n.account+"/", zones), nil
}

// network returns a result that is at most a minute old, or an older one while EC2 is unavailable.
func (b *backend) network(ctx context.Context) (*network, error) {
	ctx, cancel := context.WithTimeout(ctx, networkTimeout)
	defer cancel()
	var err error
	// After a failure of Places, a Proxy waits for minutes. So retry, unless there is an earlier result.
	_ = poll(ctx, "the subnets", func() (bool, error) {
		_, err = b.networks.Get(ctx, time.Now().Add(-time.Minute))
		return b.lastNetwork.Load() != nil || !slices.Contains([]string{"RateLimited", "Unreachable"}, reason(err)), nil
	})
	if last := b.lastNetwork.Load(); last != nil {
		return last, nil
	}
	return nil, err
}

func (b *backend) fetchNetwork(ctx context.Context) (*network, error) {
	at, err := b.home(ctx)
	if err != nil {
		return nil, err
	}
	q := query{}.list("SubnetId", b.settings.Subnets...)
	if len(b.settings.Subnets) == 0 {
		q.filter("default-for-az", "true")
	}
	var reply struct {
		Subnets []subnet `xml:"subnetSet>item"`
	}
	if err := b.call(ctx, at, "DescribeSubnets", q, &reply); err != nil {
		return nil, err
	}
	if len(reply.Subnets) == 0 {
		return nil, fmt.Errorf("region %s has no default VPC; run aws ec2 create-default-vpc, or %w", at.region, errSubnets)
	}
	n := &network{at, map[string]subnet{}}
	for _, s := range reply.Subnets {
		if other, ok := n.subnets[s.Zone]; ok {
			return nil, fmt.Errorf("%s and %s are both in %s; %w", other.ID, s.ID, s.Zone, errSubnets)
		}
		n.subnets[s.Zone] = s
	}
	b.lastNetwork.Store(n)
	return n, nil
}

func (n *network) zones() []string { return slices.Sorted(maps.Keys(n.subnets)) }
