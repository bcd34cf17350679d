package ec2

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
)

const (
	// maxTokens limits how many client tokens of terminated instances one Create skips.
	maxTokens = 32
	// pendingTimeout is how long Create waits for a listed instance to leave the state pending.
	pendingTimeout = 30 * time.Second
	// listedWithin is how long AWS advises waiting for a launched instance to be listed.
	listedWithin = 5 * time.Minute
	// tokenMemory is how long a worker remembers that a client token was refused or mismatched.
	tokenMemory = time.Hour
)

// Create launches the instance unless it exists, and waits until EC2 lists it. A success therefore means that Get
// finds the instance.
func (b *backend) Create(ctx context.Context, req provider.Request) (provider.Instance, error) {
	ref, err := locate(req.ID)
	if err != nil {
		return provider.Instance{}, err
	}
	named, err := b.lookup(ctx, ref)
	if err != nil {
		return provider.Instance{}, err
	}
	if owned := b.owned(named); len(owned) > 0 {
		return b.observe(ref.scope, owned[0]), nil
	}
	if at := slices.IndexFunc(named, func(i instance) bool { return !i.ending() }); at >= 0 {
		return provider.Instance{}, fmt.Errorf("instance %s has the tag %s=%s but does not belong to this cluster; remove the tag or the instance: %w",
			named[at].ID, tagInstance, ref.name, provider.ErrPermanent)
	}
	launched, err := b.launchInAnyMarket(ctx, ref, req, named)
	if err != nil {
		return provider.Instance{}, err
	}
	started, err := b.awaitStart(ctx, ref, launched)
	if errors.Is(err, provider.ErrQuotaExceeded) { // The next attempt must not repeat a launch that EC2 accepts in vain.
		b.stockouts.Record(capacityOf(req), fmt.Errorf("%s: %w", started.Reason, reasonClass(started)))
	}
	if err != nil {
		return provider.Instance{}, err
	}
	return b.observe(ref.scope, started), nil
}

// launchInAnyMarket is launch, followed by the fallback to an On-Demand Instance if the spec allows it.
func (b *backend) launchInAnyMarket(ctx context.Context, ref instanceRef, req provider.Request, ended []instance) (instance, error) {
	launched, err := b.launch(ctx, ref, req, ended)
	refused := b.wasRefused(launched.Token)
	if spec := specOf(req); spec.Spot && spec.OnDemandFallback && errors.Is(err, provider.ErrQuotaExceeded) {
		// If the stockout was only cached, both markets use the same client token. A Spot launch whose reply was
		// lost is then found, not duplicated.
		spec.Spot = false
		req.Spec.EC2 = &spec
		launched, err = b.launch(ctx, ref, req, ended)
		refused = refused || b.wasRefused(launched.Token)
	}
	if refused && errors.Is(err, provider.ErrQuotaExceeded) { // The next attempt gets new tokens, on any worker.
		err = fmt.Errorf("%w: %w", provider.ErrInsertFailed, err)
	}
	return launched, err
}

// launch starts the instance, or finds that an earlier call did. The result has only its Token and perhaps its ID.
// `ended` are the earlier instances with this name.
func (b *backend) launch(ctx context.Context, ref instanceRef, req provider.Request, ended []instance) (instance, error) {
	release, err := b.requests.Admit(ctx)
	if err != nil {
		return instance{}, err
	}
	defer release()
	if err := b.stockouts.Check(capacityOf(req)); err != nil {
		return instance{}, err
	}
	d, err := b.define(ctx, ref, req)
	if err != nil {
		return instance{}, err
	}
	// The token of a terminated instance launches nothing. Every caller skips such tokens in the same order, so
	// all arrive at the same instance. A refused token is skipped too, because it accepts no other parameters.
	for n := range maxTokens {
		token := b.clientToken(req, n)
		if b.wasRefused(token) || slices.ContainsFunc(ended, func(i instance) bool { return i.Token == token }) {
			continue
		}
		launched, err := b.run(ctx, ref.scope, d, token)
		if launched.ending() || hasCode(err, "IdempotentInstanceTerminated") {
			continue
		}
		if errors.Is(err, provider.ErrQuotaExceeded) {
			b.stockouts.Record(capacityOf(req), err)
			if asAPIError(err).action == "RunInstances" {
				b.refused.Set(token, true, tokenMemory)
			}
		}
		return instance{ID: launched.ID, Token: token}, err
	}
	return instance{}, fmt.Errorf("%w: %d instances were terminated at once: %w", provider.ErrInsertFailed, maxTokens, provider.ErrTransient)
}

func (b *backend) wasRefused(token string) bool {
	_, refused := b.refused.Get(token)
	return refused
}

func capacityOf(req provider.Request) cloud.Capacity {
	return cloud.Capacity{Place: req.Place, MachineType: cmp.Or(specOf(req).InstanceType, defaultInstanceType), Spot: specOf(req).Spot}
}

// clientToken makes a launch idempotent, also across workers and restarts. It has at most 64 characters.
func (b *backend) clientToken(req provider.Request, n int) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendln(nil, b.marks.Cluster, b.marks.Provider, req.Place, req.Name, req.Incarnation, req.InsertNumber, n)))
}

func (b *backend) run(ctx context.Context, at scope, d definition, token string) (instance, error) {
	var reply struct {
		Instance instance `xml:"instancesSet>item"`
	}
	// A new group may be unknown to the next request, and an unused one may be deleted at any moment.
	err := poll(ctx, "the security group", func() (bool, error) {
		group, err := b.ensureGroup(ctx, at, d.firewall)
		if err == nil {
			d.parameters["ClientToken"], d.parameters["NetworkInterface.1.SecurityGroupId.1"] = token, group
			err = b.call(ctx, at, "RunInstances", d.parameters, &reply)
		}
		return err == nil, ignore(err, codeGroupNotFound, "InvalidSecurityGroupID.NotFound", "InvalidGroup.Duplicate", "InvalidPermission.Duplicate")
	})
	if !hasCode(err, "IdempotentParameterMismatch") {
		return reply.Instance, err
	}
	// An earlier call used the token, with an older image or other settings. Its instance may not be listed yet, or
	// may have lost its tags since it was terminated.
	earlier, err := b.describe(ctx, at, query{}.filter("client-token", token), nil)
	switch {
	case err != nil:
		return instance{}, err
	case len(earlier) > 0:
		return earlier[0], nil
	case time.Since(b.firstMismatch(token)) > listedWithin: // EC2 refused that call, so no instance will appear.
		return instance{}, fmt.Errorf("%w: an earlier request with other settings launched no instance: %w", provider.ErrInsertFailed, provider.ErrTransient)
	}
	return instance{}, nil
}

// firstMismatch returns the time of its first call with this token.
func (b *backend) firstMismatch(token string) time.Time {
	cached, _ := b.mismatched.Get(token)
	first, ok := cached.(time.Time)
	if !ok {
		first = time.Now()
		b.mismatched.Set(token, first, tokenMemory)
	}
	return first
}

// awaitStart waits until the instance is listed, and then briefly until it runs. EC2 accepts some launches and
// terminates the instance seconds later, and only the terminated instance tells why.
func (b *backend) awaitStart(ctx context.Context, ref instanceRef, launched instance) (instance, error) {
	var seen instance
	begin := time.Now()
	err := poll(ctx, "EC2 to list the new instance", func() (bool, error) {
		named, err := b.lookup(ctx, ref)
		if at := slices.IndexFunc(named, func(i instance) bool { return i.ID == launched.ID || i.Token == launched.Token }); at >= 0 {
			seen = named[at]
		}
		settling := seen.State == statePending || seen.State == stateShuttingDown
		return seen.ID != "" && (!settling || time.Since(begin) > pendingTimeout), ignore(err, codeThrottled)
	})
	if seen.ID == "" {
		return seen, err
	}
	if seen.State != stateTerminated {
		return seen, nil
	}
	if seen.ReasonCode == "Client.InternalError" || strings.HasPrefix(seen.ReasonCode, "Client.InvalidKMSKey") {
		seen.Reason += " (if the account's default EBS key is customer-managed, check that it is enabled and that Fairlead may use it)"
	}
	return seen, fmt.Errorf("%w: EC2 terminated %s as it started: %s: %w", provider.ErrInsertFailed, seen.ID, seen.Reason, reasonClass(seen))
}

// reasonClass returns the error class of a state reason, which is an error code with the prefix Client or Server.
func reasonClass(terminated instance) error {
	_, code, _ := strings.Cut(terminated.ReasonCode, ".")
	return (&apiError{Code: code}).Unwrap()
}
