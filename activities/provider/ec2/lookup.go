package ec2

import (
	"context"
	"slices"
	"time"

	"example.com/fairlead/activities/provider/cloud"
)

const (
	// tagInstance holds the instance's name. The tag Name has it too, but people and other tools edit that one.
	tagInstance = cloud.MarkPrefix + "instance"
	// maxBatch is below EC2's limit of 200 filter values.
	maxBatch = 150

	statePending      = "pending"
	stateRunning      = "running"
	stateShuttingDown = "shutting-down"
	stateTerminated   = "terminated"
)

// existingStates are all states but terminated.
var existingStates = []string{statePending, stateRunning, "stopping", "stopped", stateShuttingDown}

// instance is an EC2 instance in a reply.
type instance struct {
	ID         string    `xml:"instanceId"`
	Token      string    `xml:"clientToken"`
	State      string    `xml:"instanceState>name"`
	ReasonCode string    `xml:"stateReason>code"`
	Reason     string    `xml:"stateReason>message"`
	Zone       string    `xml:"placement>availabilityZone"`
	PublicIP   string    `xml:"ipAddress"`
	PrivateIP  string    `xml:"privateIpAddress"`
	Launched   time.Time `xml:"launchTime"`
	Tags       tagSet    `xml:"tagSet"`
}

func (i instance) name() string { return i.Tags.values()[tagInstance] }

func (i instance) ending() bool { return i.State == stateShuttingDown || i.State == stateTerminated }

// batch is one request that looks up several instances.
type batch struct {
	names []string
	// done is closed once found and err are set.
	done  chan struct{}
	found []instance
	err   error
}

// lookup returns every instance with ref's name in its zone, whatever its owner and state.
//
// Concurrent lookups share a request, so the request rate does not grow with the number of proxies. That request is
// always sent after the call began, so unlike a cache it can confirm an absence.
func (b *backend) lookup(ctx context.Context, ref instanceRef) ([]instance, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	b.mu.Lock()
	next := b.batches[ref.scope]
	if next == nil || len(next.names) == maxBatch {
		next = &batch{done: make(chan struct{})}
		b.batches[ref.scope] = next
		// The request must not end with the caller that happened to come first.
		go b.send(context.WithoutCancel(ctx), ref.scope, next)
	}
	if !slices.Contains(next.names, ref.name) {
		next.names = append(next.names, ref.name)
	}
	b.mu.Unlock()
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-next.done:
	}
	return slices.DeleteFunc(slices.Clone(next.found), func(i instance) bool { return i.Zone != ref.zone || i.name() != ref.name }), next.err
}

// send waits for the rate limit, during which more names can join the batch, and then sends it.
func (b *backend) send(ctx context.Context, at scope, next *batch) {
	defer close(next.done)
	ctx, cancel := context.WithTimeout(ctx, cloud.RequestTimeout)
	defer cancel()
	next.err = b.lookups.Wait(ctx)
	b.mu.Lock()
	if b.batches[at] == next {
		delete(b.batches, at)
	}
	b.mu.Unlock()
	if next.err == nil {
		next.found, next.err = b.describe(ctx, at, query{}.filter("tag:"+tagInstance, next.names...), nil)
	}
}

// describe returns the instances that match q. If `enough` is set, it reads small pages, and stops after the first
// page with an instance for which enough is true.
func (b *backend) describe(ctx context.Context, at scope, q query, enough func(instance) bool) ([]instance, error) {
	q["MaxResults"] = pageSize
	if enough != nil {
		q["MaxResults"] = "20"
	}
	var all []instance
	for {
		var page struct {
			Instances []instance `xml:"reservationSet>item>instancesSet>item"`
			Next      string     `xml:"nextToken"`
		}
		if err := b.call(ctx, at, "DescribeInstances", q, &page); err != nil {
			return nil, err
		}
		all = append(all, page.Instances...)
		if page.Next == "" || enough != nil && slices.ContainsFunc(page.Instances, enough) {
			return all, nil
		}
		q["NextToken"] = page.Next
	}
}
