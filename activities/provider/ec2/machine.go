package ec2

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

const (
	defaultInstanceType = "t3.micro"
	// debianAccount publishes Debian's official images. Their names end with a date, as in debian-13-amd64-20261001-2618.
	debianAccount = "136693071363"
	debianRelease = "debian-13"
)

// debianArchitectures maps EC2's names of architectures to Debian's.
var debianArchitectures = map[string]string{"x86_64": "amd64", "arm64": "arm64"}

// machine is an instance type with an image that it can boot.
type machine struct {
	instanceType string
	burstable    bool
	image        image
}

type image struct {
	ID           string `xml:"imageId"`
	Name         string `xml:"name"`
	Architecture string `xml:"architecture"`
	RootDevice   string `xml:"rootDeviceName"`
	Volumes      []struct {
		Device string `xml:"deviceName"`
		Size   int64  `xml:"ebs>volumeSize"`
	} `xml:"blockDeviceMapping>item"`
}

// rootSize returns the size of the root volume, in GiB.
func (i image) rootSize() int64 {
	for _, v := range i.Volumes {
		if v.Device == i.RootDevice {
			return v.Size
		}
	}
	return 0
}

type machineKey struct {
	scope
	instanceType, image string
}

// machine resolves the defaults of a spec. They are not part of its hash, so a newer image replaces no instance.
func (b *backend) machine(ctx context.Context, at scope, spec crawl.EC2Settings, maxAge time.Duration) (machine, error) {
	key := machineKey{at, cmp.Or(spec.InstanceType, defaultInstanceType), spec.Image}
	b.mu.Lock()
	shared := b.machines[key]
	if shared == nil {
		shared = &cloud.Shared[machine]{Fetch: func(ctx context.Context) (machine, error) { return b.fetchMachine(ctx, key) }}
		b.machines[key] = shared
	}
	b.mu.Unlock()
	return shared.Get(ctx, time.Now().Add(-maxAge))
}

func (b *backend) fetchMachine(ctx context.Context, key machineKey) (machine, error) {
	var described struct {
		Architectures []string `xml:"instanceTypeSet>item>processorInfo>supportedArchitectures>item"`
		Burstable     bool     `xml:"instanceTypeSet>item>burstablePerformanceSupported"`
	}
	if err := b.call(ctx, key.scope, "DescribeInstanceTypes", query{}.list("InstanceType", key.instanceType), &described); err != nil {
		return machine{}, err
	}
	at := slices.IndexFunc(described.Architectures, func(name string) bool { return debianArchitectures[name] != "" })
	if at < 0 {
		return machine{}, fmt.Errorf("spec.ec2.instanceType: %s has no x86-64 or arm64 type %s: %w", key.region, key.instanceType, provider.ErrPermanent)
	}
	found, err := b.findImage(ctx, key, described.Architectures[at])
	return machine{key.instanceType, described.Burstable, found}, err
}

func (b *backend) findImage(ctx context.Context, key machineKey, architecture string) (image, error) {
	q := query{}.filter("state", "available")
	if key.image != "" {
		q.list("ImageId", key.image)
	} else {
		// Anyone can publish an image under any name, so the owner is essential.
		q.list("Owner", debianAccount).filter("name", debianRelease+"-"+debianArchitectures[architecture]+"-2*")
	}
	var reply struct {
		Images []image `xml:"imagesSet>item"`
	}
	if err := b.call(ctx, key.scope, "DescribeImages", q, &reply); err != nil {
		return image{}, err
	}
	usable := slices.DeleteFunc(reply.Images, func(i image) bool { return i.Architecture != architecture })
	if len(usable) == 0 {
		return image{}, fmt.Errorf("%s has no image %s for %s (%s); set spec.ec2.image to an AMI of that region and architecture: %w",
			key.region, cmp.Or(key.image, debianRelease), key.instanceType, architecture, provider.ErrPermanent)
	}
	return slices.MaxFunc(usable, func(x, y image) int { return cmp.Compare(x.Name, y.Name) }), nil
}
