package ec2

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
)

// tagCreated holds the creation time of a security group, which EC2 does not report.
const tagCreated = cloud.MarkPrefix + "created"

// firewall is what a security group admits. Instances with the same firewall share a group. A group's rules never
// change, so new settings get a new group, and running instances retain theirs.
type firewall struct {
	vpc     string
	port    int32
	clients []netip.Prefix
}

type group struct {
	ID    string     `xml:"groupId"`
	Rules []struct{} `xml:"ipPermissions>item"`
	Tags  tagSet     `xml:"tagSet"`
}

// Leftovers lists this provider's security groups that no instance uses. Their names are their IDs.
func (b *backend) Leftovers(ctx context.Context) ([]provider.Leftover, error) {
	at, err := b.home(ctx)
	if err != nil {
		return nil, err
	}
	groups, err := b.groups(ctx, at, b.mine())
	if err != nil {
		return nil, err
	}
	var unused []provider.Leftover
	for _, g := range groups {
		live, ending, err := b.groupUsers(ctx, at, g.ID)
		if err != nil {
			return nil, err
		}
		if !live && !ending {
			created, _ := time.Parse(time.RFC3339, g.Tags.values()[tagCreated]) // Zero means unknown.
			unused = append(unused, provider.Leftover{ID: provider.ID{Place: at.account + "/" + at.region, Name: g.ID}, CreatedAt: created})
		}
	}
	return unused, nil
}

// Reclaim deletes a security group that Leftovers returned. EC2 refuses if it is in use.
func (b *backend) Reclaim(ctx context.Context, id provider.ID) error {
	at, err := b.home(ctx)
	if err != nil {
		return err
	}
	return b.deleteGroup(ctx, at, id.Name)
}

// ensureGroup returns the ID of the group for f. If it races with another call, it fails with a Duplicate code.
func (b *backend) ensureGroup(ctx context.Context, at scope, f firewall) (string, error) {
	groups, err := b.groups(ctx, at, query{}.filter("vpc-id", f.vpc).filter("group-name", b.groupName(f)))
	if err != nil {
		return "", err
	}
	var g group
	if len(groups) > 0 {
		g = groups[0]
	} else if err := b.call(ctx, at, "CreateSecurityGroup", b.groupParameters(f), &g); err != nil {
		return "", err
	}
	// One request adds all rules, so a group has either all or none.
	if len(g.Rules) == 0 {
		err = b.call(ctx, at, "AuthorizeSecurityGroupIngress", f.rules(g.ID), nil)
	}
	return g.ID, err
}

func (b *backend) groupName(f firewall) string {
	clients := slices.SortedFunc(slices.Values(f.clients), netip.Prefix.Compare)
	return fmt.Sprintf("fairlead-%s-%.8x", b.marks.Provider, sha256.Sum256(fmt.Appendln(nil, b.marks.Cluster, f.port, clients)))
}

func (b *backend) groupParameters(f firewall) query {
	tags := map[string]string{cloud.MarkCluster: b.marks.Cluster, cloud.MarkProvider: b.marks.Provider, tagCreated: time.Now().UTC().Format(time.RFC3339)}
	maps.Copy(tags, b.settings.Tags)
	q := query{"VpcId": f.vpc, "GroupName": b.groupName(f), "GroupDescription": "Admits the clients of Fairlead proxies"}
	return q.tag("security-group", tags)
}

func (f firewall) rules(groupID string) query {
	const rule = "IpPermissions.1."
	port := strconv.Itoa(int(f.port))
	q := query{"GroupId": groupID, rule + "IpProtocol": "tcp", rule + "FromPort": port, rule + "ToPort": port}
	for _, client := range f.clients {
		list, field := "IpRanges", "CidrIp"
		if client.Addr().Is6() {
			list, field = "Ipv6Ranges", "CidrIpv6"
		}
		q[q.nextItem(rule+list, field)+field] = client.String()
	}
	return q
}

// releaseGroups deletes this provider's groups that no live instance uses. If `wait` is set, it waits for the
// instances that are shutting down, because EC2 refuses until they are terminated.
func (b *backend) releaseGroups(ctx context.Context, at scope, wait bool) error {
	groups, err := b.groups(ctx, at, b.mine())
	if err != nil {
		return err
	}
	for _, g := range groups {
		err := poll(ctx, "the last instances in security group "+g.ID+" to terminate", func() (bool, error) {
			live, ending, err := b.groupUsers(ctx, at, g.ID)
			if err != nil || live || ending {
				return live || !wait, err
			}
			// Something else uses the group, such as an instance that is not listed yet. The sweep tries again.
			return true, ignore(b.deleteGroup(ctx, at, g.ID), "DependencyViolation")
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// groupUsers reports whether the group has a live instance, or else one that is shutting down.
func (b *backend) groupUsers(ctx context.Context, at scope, id string) (live, ending bool, err error) {
	isLive := func(i instance) bool { return !i.ending() }
	users, err := b.describe(ctx, at, query{}.filter("instance.group-id", id).filter("instance-state-name", existingStates...), isLive)
	return slices.ContainsFunc(users, isLive), len(users) > 0, err
}

func (b *backend) deleteGroup(ctx context.Context, at scope, id string) error {
	return ignore(b.call(ctx, at, "DeleteSecurityGroup", query{"GroupId": id}, nil), codeGroupNotFound)
}

// groups returns all groups that match q. Without MaxResults, the reply is not paged.
func (b *backend) groups(ctx context.Context, at scope, q query) ([]group, error) {
	var reply struct {
		Groups []group `xml:"securityGroupInfo>item"`
	}
	err := b.call(ctx, at, "DescribeSecurityGroups", q, &reply)
	return reply.Groups, err
}
