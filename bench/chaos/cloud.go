package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/bench/internal/dice"
	"example.com/fairlead/internal/dev/gce"
)

// Faults inside the Compute Engine emulator. They add to the faults that inject.go injects into provider calls.
const (
	cloudLostReply = "API reply lost"
	cloudRateLimit = "API rate limit"
	cloudSlow      = "slow operation"
	cloudLate      = "insert outlives its caller"
	cloudStockout  = "stockout"
	cloudError     = "operation error"
	cloudPreempted = "VM preempted"
)

var cloudFaults = map[string]gce.Fault{
	cloudLostReply: {LoseReply: true},
	cloudRateLimit: {Status: http.StatusForbidden, Reason: "rateLimitExceeded"},
	cloudSlow:      {Delay: 5 * time.Second},
	// Fairlead assumes that a create call has ended by a deadline, attemptUntil in status.instances. This fault
	// makes the insert finish after that deadline. To avoid leaking the VM, Fairlead must notice the pending
	// operation and keep the VM's entry in status.instances.
	cloudLate:     {LoseReply: true, Delay: 100 * time.Second},
	cloudStockout: {OperationError: gce.Stockout},
	cloudError:    {OperationError: "INTERNAL_ERROR"},
}

var (
	insertFaults   = []weighted[string]{{62, ""}, {8, cloudLostReply}, {10, cloudSlow}, {5, cloudLate}, {10, cloudStockout}, {5, cloudError}}
	deleteFaults   = []weighted[string]{{80, ""}, {10, cloudLostReply}, {10, cloudSlow}}
	otherAPIFaults = []weighted[string]{{98, ""}, {1, cloudLostReply}, {1, cloudRateLimit}}
)

// startCloud starts the emulator of one provider, which runs until ctx is done.
func (r *run) startCloud(ctx context.Context, name, dir string) (*gce.Emulator, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	cloud, err := gce.Start(dir)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, cloud.Close)
	calls := map[string]int{}
	cloud.SetFaults(func(c gce.Call) gce.Fault {
		choices := otherAPIFaults
		switch c.Method {
		case "instances.insert":
			choices = insertFaults
		case "instances.delete", "addresses.insert", "addresses.delete":
			choices = deleteFaults
		}
		calls[c.Method]++
		f := draw(dice.New(r.seed, "cloud", name, c.Method, calls[c.Method]), choices)
		if f != "" {
			r.progress.event(f)
		}
		return cloudFaults[f]
	})
	return cloud, nil
}

// cloudSpec returns the GCP settings for the Proxy of the lifecycle with the given number. A lifecycle is one test
// case, which takes a Proxy from creation to deletion. Every third lifecycle uses a static address.
func cloudSpec(lifecycle int) *crawl.GCPSettings {
	spec := &crawl.GCPSettings{
		Zones:       []string{"europe-west1-b", "europe-west1-c", "europe-west4-a", "us-east1-b", "us-east1-c"},
		MachineType: "e2-micro", Image: gce.Image, Spot: true,
	}
	if lifecycle%3 == 0 {
		spec.Address = "static"
	}
	return spec
}

func (r *run) preempt(name string) {
	for _, cloud := range r.observer.clouds {
		for _, vm := range cloud.VMs() {
			if vm.Name == name && cloud.Preempt(vm.Zone, name) {
				r.progress.event(cloudPreempted)
			}
		}
	}
}

// missingCloudFaults lists the emulator's faults that never fired.
func (p *progress) missingCloudFaults() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := []string{cloudLostReply, cloudRateLimit, cloudSlow, cloudLate, cloudStockout, cloudError, cloudPreempted}
	return slices.DeleteFunc(all, func(f string) bool { return p.events[f] > 0 })
}

// instancesOf reads a provider's instances directly from its backend.
func (o *observer) instancesOf(prov string) ([]instance, error) {
	cloud := o.clouds[prov]
	if cloud == nil {
		return readInstances(prov, o.stateDirs[prov])
	}
	var all []instance
	for _, vm := range cloud.VMs() {
		incarnation, err := strconv.ParseInt(vm.Labels["fairlead-incarnation"], 10, 64)
		if err != nil {
			// Ignore a VM without Fairlead's labels. Deleting a Proxy that has the skip-cleanup annotation removes
			// the labels and leaves the VM behind.
			continue
		}
		all = append(all, instance{
			provider: prov, name: vm.Name, place: gce.Project + "/" + vm.Zone, incarnation: incarnation,
			namespace: vm.Labels["fairlead-namespace"], object: vm.Metadata["fairlead-proxy"], uid: vm.Labels["fairlead-uid"],
			lockFile: fmt.Sprintf("%s/%s/%s/%d", prov, vm.Zone, vm.Name, incarnation),
		})
	}
	return all, nil
}

func (o *observer) instanceNamed(prov, name string) (instance, bool) {
	if o.clouds[prov] == nil {
		return readInstance(prov, o.stateDirs[prov], name)
	}
	all, _ := o.instancesOf(prov) // Cannot fail for an emulator.
	if at := slices.IndexFunc(all, func(i instance) bool { return i.name == name }); at >= 0 {
		return all[at], true
	}
	return instance{}, false
}

func (o *observer) stillExists(i instance) bool {
	if o.clouds[i.provider] == nil {
		return i.exists()
	}
	all, _ := o.instancesOf(i.provider) // Cannot fail for an emulator.
	return slices.Contains(all, i)
}

// findDuplicateVMs fails the run if one Proxy has two VMs at the same time.
func (o *observer) findDuplicateVMs(instances map[string]instance) {
	byUID := map[string]instance{}
	for _, i := range instances {
		if other, ok := byUID[i.uid]; ok && o.clouds[i.provider] != nil && o.stillExists(i) && o.stillExists(other) {
			o.fail(&violation{duplicate, i.uid, i.String() + " and " + other.String()})
		}
		byUID[i.uid] = i
	}
}

// cloudResources returns the links (URLs) of the VMs, addresses and unfinished operations. It includes only the
// links that contain the given substring.
func (o *observer) cloudResources(part string) (links []string) {
	for _, cloud := range o.clouds {
		links = append(links, cloud.Resources()...)
	}
	return slices.DeleteFunc(links, func(link string) bool { return !strings.Contains(link, part) })
}

// countCloud counts each running VM as a proxy process in found.processes. It returns an error while any operation
// is unfinished, because an operation could still create a resource. It also returns an error if a deleted Proxy
// left a resource behind, unless the Proxy had the skip-cleanup annotation (s.abandoned).
func (o *observer) countCloud(found inventory) error {
	if pending := o.cloudResources("/operations/"); len(pending) > 0 {
		return fmt.Errorf("operations are unfinished: %v", pending)
	}
	for _, cloud := range o.clouds {
		for _, vm := range cloud.VMs() {
			if vm.Status == "RUNNING" {
				found.processes[vm.Name]++
			}
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for name, s := range o.byInstance {
		if links := o.cloudResources(name); s.deleted && !s.abandoned && len(links) > 0 {
			return fmt.Errorf("proxy %s (%s) left %v", s.ref, s.scriptID, links)
		}
	}
	return nil
}
