package proxy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.temporal.io/sdk/activity"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"example.com/fairlead/activities/events"
	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/internal/proxies/probe"
	"example.com/fairlead/internal/proxies/providertype"
	"example.com/fairlead/internal/proxies/replace"
	"example.com/fairlead/internal/proxies/secrets"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// Claim reads a Proxy's desired state and status. It adds the finalizer to a Managed Proxy, so that the object
// outlives its instances.
//
// For a Proxy that is being deleted, Claim adds no finalizer and reads no Secret. If that Proxy was restored
// from a backup, Claim may finish the deletion itself and report it as Gone (see spareInstance).
func (a *Objects) Claim(ctx context.Context, ref wire.ProxyRef) (wire.Claim, error) {
	id, err := a.clusterID(ctx)
	if err != nil {
		return wire.Claim{}, err
	}
	claim := wire.Claim{ClusterID: id, InstanceName: provider.InstanceName(ref.UID), Run: runID(ctx)}
	p, found, err := a.getOrRecreate(ctx, ref)
	if err != nil || !found {
		claim.Gone = true
		return claim, err
	}
	claim.Deleting = !p.DeletionTimestamp.IsZero()

	// A deletion needs only the recorded instances.
	if unreadable.Is(p) && !claim.Deleting {
		return wire.Claim{}, events.RequireReadable(a.Events, p)
	}

	storedUID := p.Status.InstanceUID
	restored := a.restore(ctx, p, id)
	if spared, err := a.spareInstance(ctx, p, restored); spared || err != nil {
		// Make the workflow end. claim.Gone alone may not be enough if the Proxy was restored from another
		// cluster's backup: the workflow ignores claim.Gone while it believes that the Proxy belongs to that other
		// cluster. So also set claim.Origin, the cluster that the Proxy belongs to, to this cluster's ID.
		claim.Gone, claim.Origin = true, id
		return claim, err
	}

	claim.Operation = p.Status.Operation
	claim.Stored = fromStatus(&p.Status)
	// a.restore may have just set p.Status.InstanceUID, in memory only. claim.Stored must have the value from the
	// API server, so that the workflow sees the difference and writes the new UID to the status.
	claim.Stored.InstanceUID = storedUID
	claim.InstanceUID, claim.InstanceName = p.Status.InstanceUID, provider.InstanceName(p.InstanceUID())
	versions := map[string]string{}
	if !claim.Deleting {
		if err := a.ensureFinalizer(ctx, p, restored); err != nil {
			return wire.Claim{}, err
		}
		if versions, err = secrets.Versions(ctx, a.Client, p); err != nil {
			return wire.Claim{}, err
		}
	}
	claim.Origin = kube.OriginOf(p).Cluster
	claim.Generation = p.Generation
	claim.Inputs = p.Inputs(versions)
	claim.Paused = p.Paused()
	claim.SkipCleanup = p.SkipsCleanup()
	claim.Replace, claim.ReplaceBy = p.ReplaceAsked(), replace.Requester(p)
	a.adopt(ctx, p, &claim)
	if claim.Deleting {
		claim.Unserved = a.unknownProviders(claim.Stored.Ledger)
		claim.DeletedBecause = a.whyPoolDeleted(ctx, p)

		return claim, nil
	}
	claim.Problem = restored.problem

	claim.Retired = p.Retired()
	if claim.PoolUnproven, err = a.poolUnproven(ctx, p); err != nil {
		return wire.Claim{}, err
	}
	err = a.fillDesired(ctx, p, versions, &claim)
	return claim, err
}

// unknownProviders returns the providers that the Proxy's recorded instances use but that are not configured.
// `ledger` holds those instances, from status.instances.
func (a *Objects) unknownProviders(ledger []wire.Entry) []string {
	var names []string
	for _, e := range ledger {
		if _, err := a.Providers.Get(e.Provider); err != nil && !slices.Contains(names, e.Provider) {
			names = append(names, e.Provider)
		}
	}
	return names
}

// placesOf returns the places, such as zones or hosts, in which p may run. It gives up after providerTimeout.
func placesOf(ctx context.Context, prov provider.Provider, p *crawl.Proxy) ([]string, error) {
	return CallBounded(ctx, providerTimeout, func(ctx context.Context) ([]string, error) {
		return prov.Places(ctx, p.Namespace, &p.Spec)
	})
}

// runID returns the run ID of the calling workflow, or "" outside an activity.
func runID(ctx context.Context) string {
	if !activity.IsActivity(ctx) {
		return ""
	}
	return activity.GetInfo(ctx).WorkflowExecution.RunID
}

// clusterID returns the cluster ID. If the ID has changed, as after a restore, clusterID fails until the
// providers have been rebuilt for the new ID. Providers that still use the old ID would report every restored
// instance as gone.
func (a *Objects) clusterID(ctx context.Context) (string, error) {
	id, err := a.Cluster.ID(ctx, a.Client)
	if err == nil && !a.Providers.Serves(id) {
		return "", &outcome.NotYet{After: time.Second, What: "the providers are switching to cluster ID " + id}
	}
	return id, err
}

// ensureFinalizer adds the finalizer to a Managed Proxy. It also sets the origin annotation, by which a copy of
// the Proxy is recognized after a restore from a backup.
func (a *Objects) ensureFinalizer(ctx context.Context, p *crawl.Proxy, r restoration) error {
	if p.Spec.Mode != crawl.ModeManaged {
		return nil
	}
	edited := p.DeepCopy()
	if recorded := r.record(edited, p); !controllerutil.AddFinalizer(edited, crawl.Finalizer) && !recorded {
		return nil
	}
	// The optimistic lock prevents adding the finalizer to a Proxy whose deletion has just begun.
	err := a.Client.Patch(ctx, edited, client.MergeFromWithOptions(p, client.MergeFromWithOptimisticLock{}), kube.FieldOwner)
	if err != nil {
		return fmt.Errorf("add the finalizer to Proxy %s/%s: %w", p.Namespace, p.Name, err)
	}
	p.Annotations = edited.Annotations
	return nil
}

// banLimit returns the number of ban reports that triggers a replacement, or nil if bans trigger none. A
// rotating proxy has no limit, because a ban concerns only one of its exit addresses.
func banLimit(p *crawl.Proxy) *wire.BanLimit {
	count, window := p.BanLimit()
	if count == 0 || p.Spec.Rotating {
		return nil
	}
	return &wire.BanLimit{Count: count, Window: window}
}

// fillDesired fills in the desired state, or the problem that prevents determining it.
func (a *Objects) fillDesired(ctx context.Context, p *crawl.Proxy, secretVersions map[string]string, claim *wire.Claim) error {
	claim.DrainTimeout = p.DrainTimeout()
	claim.Bans = banLimit(p)
	if p.Spec.Mode == crawl.ModeExternal {
		claim.External = true
		claim.Endpoint = &wire.Endpoint{Host: p.Spec.Endpoint.Host, Port: p.Spec.Endpoint.Port}
		return nil
	}
	claim.Provider, claim.UnhealthyAfter = p.Spec.Provider, p.UnhealthyAfter()
	claim.VerdictWithin = probe.VerdictWithin(p, providertype.Named(a.Providers.Type(p.Spec.Provider)).VM)
	claim.Prepare = true
	// An instance that is about to be reclaimed cannot wait for maxUnavailable.
	claim.Rolling = !p.ReplacePending() || !strings.HasPrefix(p.ReplaceAsked(), wire.InterruptedPrefix)
	prov, err := a.Providers.Get(p.Spec.Provider)
	if err != nil {
		claim.Problem = &wire.Problem{Reason: wire.ReasonUnavailable, Message: err.Error()}
		return nil
	}
	_, direct := provider.As[provider.DirectCreator](prov)
	claim.Prepare = !direct
	_, claim.HoldsAddress = provider.As[provider.AddressHolder](prov)
	claim.ProviderConfig = a.Providers.Config(p.Spec.Provider)
	claim.Places, err = placesOf(ctx, prov, p)
	if err != nil {
		claim.Problem = &wire.Problem{Reason: wire.ReasonUnavailable, Message: fmt.Sprintf("provider %s: %s", p.Spec.Provider, err)}
		if errors.Is(err, provider.ErrPermanent) {
			claim.Problem.Reason = wire.ReasonPermanent
		}
		return nil
	}

	req, err := DesiredRequestFor(ctx, a.Client, p, prov)
	switch {
	case errors.Is(err, secrets.ErrCredentials):
		claim.Problem = &wire.Problem{Reason: wire.ReasonCredentials, Message: err.Error()}
		return nil
	case errors.Is(err, secrets.ErrUnusable):
		claim.Problem = &wire.Problem{Reason: wire.ReasonCloudInit, Message: err.Error()}
		return nil
	case err != nil:
		return err
	}
	claim.Hash = req.Hash
	if req.Credentials != nil {
		claim.CredentialsVersion = req.Credentials.Version
		a.saveLogin(ctx, p, req)
	}

	return fillChanges(p, prov, secretVersions, claim)
}

// fillChanges fills in the fingerprint of the desired instance, and what has changed since the current one was created.
func fillChanges(p *crawl.Proxy, prov provider.Provider, secretVersions map[string]string, claim *wire.Claim) (err error) {
	spec := p.Spec
	clearIgnored(&spec, prov)

	claim.Fingerprint, err = provider.Fingerprint(p.InstanceUID(), &spec, secretVersions)

	if current := p.Status.Current(); current != nil && current.Hash != claim.Hash {
		names := provider.ChangedInputs(current.Fingerprint, claim.Fingerprint)
		claim.Changed = wire.NameList(names, len(names))
	}

	return err
}

// saveLogin copies the running instance's credentials to a separate Secret. If the original Secret changes, the
// instance still expects the old credentials until it is replaced, and the copy keeps it leasable meanwhile. A
// failure to save the copy, such as an exceeded Secret quota, must not stop the reconcile.
func (a *Objects) saveLogin(ctx context.Context, p *crawl.Proxy, req provider.Request) {
	if current := p.Status.Current(); current == nil || current.Hash != req.Hash {
		return
	}
	if err := secrets.SaveLogin(ctx, a.Client, p, req.Hash, req.Credentials); err != nil {
		a.Events.Record("", p, events.Warning(eventLoginNotSaved, "if its login changes, the proxy is unavailable until it is replaced: "+err.Error()))
	}
}
