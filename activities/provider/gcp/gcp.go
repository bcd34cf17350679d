package gcp

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
	"example.com/fairlead/activities/provider/squid"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/providertype"
)

// Type is the type of this provider in the providers file.
const Type = "gcp"

var (
	projectPattern = regexp.MustCompile(`^([-a-z0-9.]+:)?[a-z][-a-z0-9]*$`)
	zonePattern    = regexp.MustCompile(`^[a-z][-a-z]*[0-9]+-[a-z0-9]+$`)
)

// settings is the "gcp" block of the providers file; see docs/proxies/gcp.md.
type settings struct {
	cloud.Settings
	// Project is the project's ID, and is required.
	Project string `json:"project"`
	// CredentialsFile is a file of the type `service_account`, `external_account` or `impersonated_service_account`,
	// which is read again for each new access token. The default is Application Default Credentials.
	CredentialsFile string `json:"credentialsFile"`
	// InternalAddress connects to VMs by their internal address; sites still see the external one. The firewall rule
	// and `allowedClients` must then name your internal ranges instead of your public ones.
	InternalAddress bool `json:"internalAddress"`
	// RequestsPerSecond limits each worker's API requests, by default to 10. Three times as many instances are created
	// or deleted at once.
	RequestsPerSecond float64 `json:"requestsPerSecond"`
}

type backend struct {
	clients
	settings  settings
	clusterID string
	marks     cloud.Marks
	stockouts *cloud.Stockouts
	// addressesDenied is the Unix time, in seconds, at which Compute Engine last denied a request to list the
	// static IP addresses. After a denial, Leftovers stops sending that request for a while.
	addressesDenied atomic.Int64
}

var (
	_ provider.AsyncCreator = (*backend)(nil)
	_ provider.Reclaimer    = (*backend)(nil)
	_ provider.Retainer     = (*backend)(nil)
)

// Builder builds providers of this type for a cluster. Credentials are not read
// until the first request.
func Builder(clusterID string) provider.Builder {
	return func(name string, block json.RawMessage) (provider.Provider, error) {
		s := settings{RequestsPerSecond: 10}
		if err := provider.DecodeSettings(block, &s); err != nil {
			return nil, fmt.Errorf("settings %q: %w", Type, err)
		}
		if err := s.validate(); err != nil {
			return nil, fmt.Errorf("gcp.%w", err)
		}
		c, err := newClients(s, newTransport(s))
		if err != nil {
			return nil, fmt.Errorf("create the Compute Engine client: %w", err)
		}
		return &backend{clients: c, settings: s, clusterID: clusterID, marks: cloud.NewMarks(clusterID, name, labelValue), stockouts: cloud.NewStockouts(s.Cooldown())}, nil
	}
}

// Places validates the spec and returns the locations in which its instance may be created: one "project/zone" for
// each zone in the spec.
func (b *backend) Places(_ context.Context, _ string, spec *crawl.ProxySpec) ([]string, error) {
	if err := validateSpec(spec); err != nil {
		return nil, fmt.Errorf("spec.gcp.%w: %w", err, provider.ErrPermanent)
	}
	return cloud.Places(b.settings.Project+"/", zones(*spec.GCP)), nil
}

var _ interface {
	provider.AsyncCreator
	provider.Retainer
	provider.Reclaimer
	provider.FieldUser
	squid.Runner
} = (*backend)(nil)

func (*backend) UsedFields() []provider.Field { return providertype.UsedFields[provider.Field](Type) }

func (b *backend) Access() squid.Access { return b.settings.Access() }

func (s settings) validate() error {
	switch {
	case !projectPattern.MatchString(s.Project):
		return fmt.Errorf("project must be a project ID, not %q", s.Project)
	case s.RequestsPerSecond <= 0:
		return errors.New("requestsPerSecond must be positive")
	}
	return s.Validate()
}

func (s settings) endpoint() string {
	return cmp.Or(strings.TrimSuffix(strings.TrimSuffix(s.Endpoint, "/"), "/compute/v1"), "https://compute.googleapis.com")
}

// validateSpec checks the required fields of spec.gcp. They have no defaults, so that every billable VM results
// from an explicit choice.
func validateSpec(proxy *crawl.ProxySpec) error {
	spec := ptr.Deref(proxy.GCP, crawl.GCPSettings{})
	switch {
	case len(zones(spec)) == 0:
		return errors.New("zone or spec.gcp.zones is required")
	case spec.MachineType == "":
		return errors.New("machineType is required")
	case spec.Image == "":
		return errors.New("image is required")
	case len(spec.Scopes) > 0 && spec.ServiceAccount == "":
		return errors.New("scopes requires spec.gcp.serviceAccount")
	}
	for _, zone := range zones(spec) {
		if !zonePattern.MatchString(zone) {
			return fmt.Errorf("zone: %q is not a zone such as europe-west1-b", zone)
		}
	}
	return nil
}

func zones(spec crawl.GCPSettings) []string {
	if spec.Zone != "" {
		return []string{spec.Zone}
	}
	return spec.Zones
}

// instanceRef locates an instance. Its project is the one that the instance was created in, even if the
// settings have changed since.
type instanceRef struct{ project, zone, name string }

func locate(id provider.ID) (instanceRef, error) {
	project, zone, _ := strings.Cut(id.Place, "/")
	if !projectPattern.MatchString(project) || !zonePattern.MatchString(zone) || len(validation.IsDNS1035Label(id.Name)) > 0 {
		return instanceRef{}, fmt.Errorf("invalid instance %q in %q: %w", id.Name, id.Place, provider.ErrPermanent)
	}
	return instanceRef{project, zone, id.Name}, nil
}

func (ref instanceRef) region() string { return ref.zone[:strings.LastIndex(ref.zone, "-")] }
func (ref instanceRef) path() string   { return "zones/" + ref.zone + "/instances/" + ref.name }
