package gcp

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"
	"time"

	"cloud.google.com/go/compute/apiv1/computepb"

	"example.com/fairlead/activities/provider"
)

// deniedRetry is how long the Leftovers method skips listing addresses after a permission error. Otherwise a role
// without compute.addresses.list would cause a warning in every sweep.
const deniedRetry = time.Hour

// addressDescription returns the description that marks an address as reserved by this cluster. Labels are not
// used for this, because setting them takes a second request. A crash between the two requests would leave the
// address unmarked, and it would leak.
func (b *backend) addressDescription() string { return "Reserved by Fairlead cluster " + b.clusterID }

// reserveAddress returns the static IP address that is named after the instance. It reserves the address if it
// does not exist.
func (b *backend) reserveAddress(ctx context.Context, ref instanceRef, req provider.Request) (*string, error) {
	address, err := b.getAddress(ctx, ref)
	if absent(err) {
		if err := b.insertAddress(ctx, ref, req); err != nil {
			return nil, err
		}
		address, err = b.getAddress(ctx, ref)
	}
	switch {
	case absent(err):
		return nil, fmt.Errorf("%w: the address was deleted immediately: %w", provider.ErrInsertFailed, provider.ErrTransient)
	case err != nil:
		return nil, err
	case address.GetDescription() != b.addressDescription():
		return nil, fmt.Errorf("address %s exists and was not reserved by this cluster: %w", ref.name, provider.ErrPermanent)
	case address.GetStatus() == "RESERVING":
		return nil, fmt.Errorf("address %s is being reserved: %w", ref.name, provider.ErrBusy)
	case usedElsewhere(address, ref):
		return nil, fmt.Errorf("address %s is in use by %s", ref.name, address.Users[0])
	}
	return address.Address, nil
}

func (b *backend) insertAddress(ctx context.Context, ref instanceRef, req provider.Request) error {
	history, err := b.addressInserts(ctx, ref)
	if err != nil {
		return err
	}
	requestID, earlier := history.nextRequestID("address", req)
	if earlier != nil {
		return b.awaitInsert(ctx, ref, earlier)
	}
	op, err := b.addresses.Insert(ctx, &computepb.InsertAddressRequest{
		Project: ref.project, Region: ref.region(), RequestId: &requestID,
		AddressResource: &computepb.Address{Name: &ref.name, Description: new(b.addressDescription())},
	})
	if hasCode(err, existsCodes) {
		return nil
	}
	if err != nil {
		return err
	}
	return b.awaitInsert(ctx, ref, op.Proto())
}

// releaseAddress waits until the instance has detached from its static address, if it has one, and deletes the
// address. It skips an address that another resource uses, or that this cluster did not reserve.
func (b *backend) releaseAddress(ctx context.Context, ref instanceRef) error {
	history, err := b.addressInserts(ctx, ref)
	if op := history.pending(); op != nil {
		if err = b.awaitInsert(ctx, ref, op); errors.Is(err, provider.ErrInsertFailed) {
			err = nil
		}
	}
	if err != nil {
		return ignoreAbsent(err)
	}
	return ignoreAbsent(poll(ctx, "the release of address "+ref.name, func() (bool, error) {
		address, err := b.getAddress(ctx, ref)
		if err != nil || address.GetDescription() != b.addressDescription() || usedElsewhere(address, ref) {
			return true, err
		}
		if address.GetStatus() != "RESERVED" {
			return false, nil
		}
		op, err := b.addresses.Delete(ctx, &computepb.DeleteAddressRequest{Project: ref.project, Region: ref.region(), Address: ref.name})
		if err != nil {
			return false, err
		}
		return true, b.await(ctx, ref, op.Proto())
	}))
}

// Leftovers lists this cluster's static addresses that no instance uses. The ID.Place of each one has the form
// "project/region".
func (b *backend) Leftovers(ctx context.Context) ([]provider.Leftover, error) {
	if time.Since(time.Unix(b.addressesDenied.Load(), 0)) < deniedRetry {
		return nil, nil
	}
	var unused []provider.Leftover
	project := b.settings.Project
	for region, err := range b.addresses.AggregatedList(ctx, &computepb.AggregatedListAddressesRequest{Project: project, MaxResults: new(pageSize)}).All() {
		if asAPIError(err).status == http.StatusForbidden && !hasCode(err, rateLimitCodes) {
			b.addressesDenied.Store(time.Now().Unix())
			return nil, fmt.Errorf("grant compute.addresses.list to find leaked static addresses: %w", classify("project "+project, err))
		}
		if err != nil {
			return nil, classify("project "+project, err)
		}
		for _, a := range region.Value.GetAddresses() {
			if a.GetDescription() == b.addressDescription() && a.GetStatus() == "RESERVED" && strings.HasPrefix(a.GetName(), provider.NamePrefix) {
				// A parse error is safe to ignore: it yields the zero time, and the sweep never releases an
				// address whose creation time is zero.
				created, _ := time.Parse(time.RFC3339, a.GetCreationTimestamp())
				unused = append(unused, provider.Leftover{ID: provider.ID{Place: project + "/" + path.Base(a.GetRegion()), Name: a.GetName()}, CreatedAt: created})
			}
		}
	}
	return unused, nil
}

// Reclaim starts releasing an address. Compute Engine refuses if it is in use.
func (b *backend) Reclaim(ctx context.Context, id provider.ID) error {
	project, region, _ := strings.Cut(id.Place, "/")
	_, err := b.addresses.Delete(ctx, &computepb.DeleteAddressRequest{Project: project, Region: region, Address: id.Name})
	return classify(region, ignoreAbsent(err))
}

func (b *backend) getAddress(ctx context.Context, ref instanceRef) (*computepb.Address, error) {
	return b.addresses.Get(ctx, &computepb.GetAddressRequest{Project: ref.project, Region: ref.region(), Address: ref.name})
}

// usedElsewhere reports whether a resource other than the given instance uses the address, for example a
// replacement instance in another zone.
func usedElsewhere(address *computepb.Address, ref instanceRef) bool {
	return len(address.Users) > 0 && !strings.HasSuffix(address.Users[0], "/"+ref.path())
}
