package ec2

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"k8s.io/utils/ptr"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
	"example.com/fairlead/activities/provider/squid"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

const (
	maxUserData = 16 << 10
	// imageMaxAge is how long the choice of the latest image is cached.
	imageMaxAge = time.Hour
)

// definition is everything that a launch needs, except for its client token and the ID of its security group.
type definition struct {
	parameters query
	firewall   firewall
}

// define validates the request and resolves its defaults. It creates nothing.
func (b *backend) define(ctx context.Context, ref instanceRef, req provider.Request) (definition, error) {
	n, err := b.network(ctx)
	if err != nil {
		return definition{}, err
	}
	subnet, ok := n.subnets[ref.zone]
	if !ok {
		return definition{}, fmt.Errorf("the provider has no subnet in %s: %w", ref.zone, provider.ErrPermanent)
	}
	clients, err := b.clients(ctx)
	if err != nil {
		return definition{}, err
	}
	userData, err := b.userData(req, clients)
	if err != nil {
		return definition{}, err
	}
	m, err := b.machine(ctx, ref.scope, specOf(req), imageMaxAge)
	if err != nil {
		return definition{}, err
	}
	q := b.launchParameters(req, m, subnet, clients)
	q["UserData"] = base64.StdEncoding.EncodeToString(userData)
	return definition{q, firewall{subnet.VPC, req.Spec.ListenPort(), clients}}, nil
}

func (b *backend) clients(ctx context.Context) ([]netip.Prefix, error) {
	s, err := b.session(ctx)
	if err != nil {
		return nil, err
	}
	return b.settings.Clients(ctx, s.url(b.settings.Region))
}

func (b *backend) DefaultClient(ctx context.Context) (netip.Prefix, error) {
	s, err := b.session(ctx)
	if err != nil {
		return netip.Prefix{}, err
	}

	return cloud.DefaultClient(ctx, s.url(b.settings.Region))
}

func (b *backend) userData(req provider.Request, clients []netip.Prefix) ([]byte, error) {
	// squid.UserData does not check custom user data, but the security group would be Fairlead's doing.
	if req.Credentials == nil && slices.ContainsFunc(clients, func(p netip.Prefix) bool { return p.Bits() == 0 }) {
		return nil, fmt.Errorf("refusing to create an open proxy; remove the /0 with `fairlead provider set NAME --allowed-clients` or in the chart's providers, or give the proxy a login: %w", provider.ErrPermanent)
	}

	access := b.Access()
	access.AllowedClients = nil

	for _, prefix := range clients {
		access.AllowedClients = append(access.AllowedClients, prefix.String())
	}
	data, err := squid.UserData(req, access, true)
	if len(data) > maxUserData {
		return nil, fmt.Errorf("the user data has %d bytes, and EC2 allows %d; shorten or gzip spec.cloudInit: %w", len(data), maxUserData, provider.ErrPermanent)
	}
	return data, err
}

// launchParameters returns the parameters of RunInstances. They name no instance profile and no key pair.
func (b *backend) launchParameters(req provider.Request, m machine, s subnet, clients []netip.Prefix) query {
	spec := specOf(req)
	q := query{
		"MinCount": "1", "MaxCount": "1", "ImageId": m.image.ID, "InstanceType": m.instanceType,

		"MetadataOptions.HttpTokens":              "required",
		"MetadataOptions.HttpPutResponseHopLimit": "1",

		"NetworkInterface.1.DeviceIndex":              "0",
		"NetworkInterface.1.SubnetId":                 s.ID,
		"NetworkInterface.1.AssociatePublicIpAddress": "true",
		"NetworkInterface.1.DeleteOnTermination":      "true",

		"BlockDeviceMapping.1.DeviceName":              m.image.RootDevice,
		"BlockDeviceMapping.1.Ebs.VolumeSize":          strconv.FormatInt(cmp.Or(spec.DiskSizeGB, m.image.rootSize()), 10),
		"BlockDeviceMapping.1.Ebs.VolumeType":          "gp3",
		"BlockDeviceMapping.1.Ebs.Encrypted":           "true",
		"BlockDeviceMapping.1.Ebs.DeleteOnTermination": "true",
	}
	if m.burstable { // The default, unlimited, charges extra under load.
		q["CreditSpecification.CpuCredits"] = "standard"
	}
	if spec.Spot { // A persistent request would launch another instance after this one is terminated.
		q["InstanceMarketOptions.MarketType"] = "spot"
		q["InstanceMarketOptions.SpotOptions.SpotInstanceType"] = "one-time"
		q["InstanceMarketOptions.SpotOptions.InstanceInterruptionBehavior"] = "terminate"
	}
	tags := b.marks.For(req)
	maps.Copy(tags, b.settings.Tags)
	tags["Name"], tags[tagInstance], tags[cloud.MarkProxy] = req.Name, req.Name, req.Owner.Name
	tags[cloud.MarkClients] = cloud.ClientsDigest(clients)
	return q.tag("instance", tags).tag("volume", tags).tag("network-interface", tags)
}

func specOf(req provider.Request) crawl.EC2Settings {
	return ptr.Deref(req.Spec.EC2, crawl.EC2Settings{})
}
