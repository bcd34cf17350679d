package ec2

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// Check tests the credentials, the settings and every permission. It returns a status that is named after the region,
// and another one if instances have an earlier allowedClients.
func (b *backend) Check(ctx context.Context) []provider.TargetStatus {
	status := provider.TargetStatus{Name: b.settings.Region, Ready: true, Reason: "Ready", Details: map[string]string{}}
	var missing, problems []string
	for _, err := range b.check(ctx, status.Details) {
		switch {
		case err == nil:
			continue
		case hasCode(err, codeDenied):
			missing = append(missing, asAPIError(err).permission())
		default:
			problems = append(problems, err.Error())
		}
		status.Ready, status.Reason = false, reason(err)
	}
	if len(missing) > 0 {
		slices.Sort(missing)
		status.Reason = "PermissionDenied"
		problems = slices.Insert(problems, 0, "missing IAM permissions: "+strings.Join(slices.Compact(missing), ", "))
	}
	status.Message = strings.Join(problems, "; ")
	if !status.Ready {
		return []provider.TargetStatus{status}
	}
	outdated, err := b.outdatedClients(ctx)
	if err != nil {
		status.Ready = false
		status.Reason = reason(err)
		status.Message = err.Error()
	}
	return append([]provider.TargetStatus{status}, outdated...)
}

func (b *backend) outdatedClients(ctx context.Context) ([]provider.TargetStatus, error) {
	at, homeErr := b.home(ctx)
	clients, err := b.clients(ctx)
	if err := cmp.Or(homeErr, err); err != nil {
		return nil, err
	}
	running, err := b.describe(ctx, at, b.mine().filter("instance-state-name", stateRunning), nil)
	var tags []map[string]string
	for _, i := range b.owned(running) {
		tags = append(tags, i.Tags.values())
	}
	return cloud.OutdatedClients(clients, tags), err
}

// check returns the result of each test, and adds what it learns to details.
func (b *backend) check(ctx context.Context, details map[string]string) []error {
	n, err := b.networks.Get(ctx, time.Now())
	if err != nil {
		return []error{err}
	}
	details["account"], details["zones"] = n.account, strings.Join(n.zones(), ", ")
	subnet := n.subnets[n.zones()[0]]
	sample := provider.Request{ID: provider.ID{Name: provider.NamePrefix + "check"}}
	f := firewall{subnet.VPC, sample.Spec.ListenPort(), []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}
	// A dry run tests a permission and changes nothing. Some need an existing resource, so they are tested only
	// while there is one.
	dryRuns := map[string]query{"CreateSecurityGroup": b.groupParameters(f), "DescribeSpotInstanceRequests": {}}

	m, machineErr := b.machine(ctx, n.scope, crawl.EC2Settings{}, 0)
	if machineErr == nil {
		details["defaultInstanceType"], details["defaultImage"] = m.instanceType, m.image.ID+" ("+m.image.Name+")"
		dryRuns["RunInstances"] = b.launchParameters(sample, m, subnet, f.clients)
	}
	instances, instancesErr := b.describe(ctx, n.scope, b.mine().filter("instance-state-name", stateRunning), func(instance) bool { return true })
	if len(instances) > 0 {
		dryRuns["TerminateInstances"] = query{}.list("InstanceId", instances[0].ID)
		dryRuns["DeleteTags"] = unmarkParameters(instances[0])
	}
	groups, groupsErr := b.groups(ctx, n.scope, b.mine())
	if len(groups) > 0 {
		dryRuns["AuthorizeSecurityGroupIngress"] = f.rules(groups[0].ID)
		dryRuns["DeleteSecurityGroup"] = query{"GroupId": groups[0].ID}
	}
	_, clientsErr := b.clients(ctx)

	results := []error{machineErr, instancesErr, groupsErr, clientsErr}
	for _, action := range slices.Sorted(maps.Keys(dryRuns)) {
		dryRuns[action]["DryRun"] = "true"
		err := b.call(ctx, n.scope, action, dryRuns[action], nil)
		if !errors.Is(err, provider.ErrQuotaExceeded) { // Proxies may use another zone or instance type.
			results = append(results, ignore(err, "DryRunOperation", codeGroupNotFound, "InvalidInstanceID.NotFound"))
		}
	}
	return results
}

func reason(err error) string {
	switch {
	case hasCode(err, codeDenied):
		return "PermissionDenied"
	case errors.Is(err, errCredentials), hasCode(err, accountCodes...):
		return "InvalidCredentials"
	case errors.Is(err, context.DeadlineExceeded):
		return "Timeout"
	case hasCode(err, codeThrottled):
		return "RateLimited"
	case errors.Is(err, errSubnets), errors.Is(err, provider.ErrPermanent):
		return "InvalidSettings"
	}
	return "Unreachable"
}
