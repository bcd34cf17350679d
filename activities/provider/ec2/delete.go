package ec2

import (
	"context"
	"log/slog"
	"slices"
	"strings"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
)

// Delete starts terminating every instance of this cluster with the name. If that leaves a security group without
// live instances, Delete also waits to delete the group.
func (b *backend) Delete(ctx context.Context, id provider.ID) error {
	ref, err := locate(id)
	if err != nil {
		return err
	}
	existed, err := b.terminate(ctx, ref)
	if err != nil {
		return err
	}
	err = b.releaseGroups(ctx, ref.scope, existed)
	if err == nil || ctx.Err() != nil {
		return err
	}
	// A group costs nothing, so it must not hold up a replacement.
	slog.WarnContext(ctx, "cannot delete an unused security group; the sweep will retry", "provider", b.marks.Provider, "error", err)
	return nil
}

// Disown removes the ownership tags. The security group is retained for as long as the instance exists.
func (b *backend) Disown(ctx context.Context, id provider.ID) error {
	ref, err := locate(id)
	if err != nil {
		return err
	}
	return poll(ctx, "the tags to disappear", func() (bool, error) {
		owned, err := b.findOwned(ctx, ref)
		if err != nil || len(owned) == 0 {
			return true, err
		}
		return false, b.call(ctx, ref.scope, "DeleteTags", unmarkParameters(owned[0]), nil)
	})
}

func (b *backend) terminate(ctx context.Context, ref instanceRef) (existed bool, err error) {
	release, err := b.requests.Admit(ctx)
	if err != nil {
		return false, err
	}
	defer release()
	owned, err := b.findOwned(ctx, ref)
	if err != nil {
		return false, err
	}
	var live []string
	for _, i := range owned {
		if !i.ending() {
			live = append(live, i.ID)
		}
	}
	if len(live) == 0 {
		return len(owned) > 0, nil
	}
	if err := b.call(ctx, ref.scope, "TerminateInstances", query{}.list("InstanceId", live...), nil); err != nil {
		return true, err
	}
	// Until the new state is listed, the instance would count as a live user of its group.
	return true, poll(ctx, "EC2 to start terminating "+live[0], func() (bool, error) {
		owned, err := b.findOwned(ctx, ref)
		return len(owned) == 0 || owned[0].ending() || !slices.Contains(live, owned[0].ID), err
	})
}

func unmarkParameters(i instance) query {
	q := query{}.list("ResourceId", i.ID)
	for _, tag := range i.Tags.Items {
		if strings.HasPrefix(tag.Key, cloud.MarkPrefix) {
			q[q.nextItem("Tag", "Key")+"Key"] = tag.Key
		}
	}
	return q
}
