package ec2

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/apimachinery/pkg/util/validation"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
	"example.com/fairlead/activities/provider/squid"
	"example.com/fairlead/internal/proxies/providertype"
)

// Type is the type of this provider in the providers file.
const Type = "ec2"

const regionExpression = `[a-z]+(?:-[a-z]+)+-[0-9]+`

var (
	regionPattern = regexp.MustCompile(`^` + regionExpression + `$`)
	// placePattern matches "account/zone". A zone's name starts with that of its region.
	placePattern = regexp.MustCompile(`^([0-9]{12})/((` + regionExpression + `)[-a-z][-a-z0-9]*)$`)
	// literalTag matches the tag values that have no special meaning in a filter.
	literalTag = regexp.MustCompile(`^[-_.a-zA-Z0-9]{1,255}$`)
)

// settings is the "ec2" block of the providers file; see docs/proxies/ec2.md.
type settings struct {
	cloud.Settings `json:",inline"`
	// Region is required, such as eu-west-1; add one provider for each region. China and the European Sovereign Cloud
	// are not supported.
	Region string `json:"region"`
	// CredentialsFile is the absolute path of a key in the format of an AWS credentials file, which is read again every
	// 30 seconds. The default is the AWS SDK's chain: the environment, the home directory, web identity, or a container
	// or instance role.
	CredentialsFile string `json:"credentialsFile"`
	// Profile is the profile in that file, or in the home directory's. The default is `default`.
	Profile string `json:"profile"`
	// Subnets has the IDs of subnets with a route to an internet gateway, one for each zone. The default is those of
	// the default VPC.
	Subnets []string `json:"subnets"`
	// InternalAddress connects to instances by their private address. `allowedClients` must then name your private
	// ranges.
	InternalAddress bool `json:"internalAddress"`
	// Tags has further tags for instances, volumes, network interfaces and security groups.
	Tags map[string]string `json:"tags"`
	// RequestsPerSecond limits each worker's API requests, of which a tenth may launch and a quarter terminate
	// instances. The default, 20, matches AWS's limits for a region, so divide it among workers.
	RequestsPerSecond float64 `json:"requestsPerSecond"`
}

type backend struct {
	*client
	marks     cloud.Marks
	stockouts *cloud.Stockouts
	// refused has the client tokens for which EC2 had no capacity or quota. mismatched has the time at which EC2
	// first reported that a token was used with other parameters.
	refused, mismatched *cache.Expiring
	networks            cloud.Shared[*network]
	// lastNetwork is the last result of networks.
	lastNetwork atomic.Pointer[network]

	mu       sync.Mutex
	machines map[machineKey]*cloud.Shared[machine]
	batches  map[scope]*batch
}

var _ interface {
	provider.DirectCreator
	provider.FieldUser
	provider.Reclaimer
	provider.Interruptible
	provider.LateLister
	squid.FirewallRunner
} = (*backend)(nil)

// Builder builds providers of this type for a cluster. Credentials are not searched for until the first request.
func Builder(clusterID string) provider.Builder {
	return func(name string, block json.RawMessage) (provider.Provider, error) {
		s := settings{RequestsPerSecond: 20}
		if err := provider.DecodeSettings(block, &s); err != nil {
			return nil, fmt.Errorf("settings %q: %w", Type, err)
		}
		if err := s.validate(); err != nil {
			return nil, fmt.Errorf("ec2.%w", err)
		}
		b := &backend{
			client:     newClient(s),
			marks:      cloud.NewMarks(clusterID, name, literalTag),
			stockouts:  cloud.NewStockouts(s.Cooldown()),
			refused:    cache.NewExpiring(),
			mismatched: cache.NewExpiring(),
			machines:   map[machineKey]*cloud.Shared[machine]{},
			batches:    map[scope]*batch{},
		}
		b.networks.Fetch = b.fetchNetwork
		return b, nil
	}
}

func (*backend) UsedFields() []provider.Field { return providertype.UsedFields[provider.Field](Type) }

func (b *backend) Access() squid.Access { return b.settings.Access() }

func (*backend) CreatesDirectly() {}

func (*backend) Prepare(context.Context, provider.Request) error { return nil }

func (s settings) validate() error {
	switch {
	case !regionPattern.MatchString(s.Region):
		return fmt.Errorf("region must be a region such as eu-west-1, not %q", s.Region)
	case strings.HasPrefix(s.Region, "cn-"), strings.HasPrefix(s.Region, "eusc-"):
		return fmt.Errorf("region: %s is in a separate AWS partition, which is not supported", s.Region)
	case s.RequestsPerSecond < 1:
		return errors.New("requestsPerSecond must be at least 1")
	}
	for key := range s.Tags {
		if key == "" || key == "Name" || strings.HasPrefix(key, cloud.MarkPrefix) || strings.HasPrefix(key, "aws:") {
			return fmt.Errorf("tags: the key %q is reserved", key)
		}
	}
	return s.Validate()
}

// scope is the account and region that a request is meant for.
type scope struct{ account, region string }

// instanceRef locates an instance. Its scope is the one that it was created in, even if the settings or the
// credentials have changed since.
type instanceRef struct {
	scope
	zone, name string
}

func locate(id provider.ID) (instanceRef, error) {
	match := placePattern.FindStringSubmatch(id.Place)
	if match == nil || len(validation.IsDNS1035Label(id.Name)) > 0 {
		return instanceRef{}, fmt.Errorf("invalid instance %q in %q: %w", id.Name, id.Place, provider.ErrPermanent)
	}
	return instanceRef{scope{match[1], match[3]}, match[2], id.Name}, nil
}
