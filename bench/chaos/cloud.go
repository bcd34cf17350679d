package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/bench/internal/harness"
)

// Faults inside a fake cloud. They add to the faults that inject.go injects into provider calls.
const (
	cloudLostReply = "API reply lost"
	cloudRateLimit = "API rate limit"
	cloudSlow      = "slow operation"
	cloudLate      = "insert outlives its caller"
	cloudStockout  = "stockout"
	cloudError     = "operation error"
	cloudPreempted = "VM preempted"
)

var (
	insertFaults   = []weighted[string]{{62, ""}, {8, cloudLostReply}, {10, cloudSlow}, {5, cloudLate}, {10, cloudStockout}, {5, cloudError}}
	deleteFaults   = []weighted[string]{{80, ""}, {10, cloudLostReply}, {10, cloudSlow}}
	otherAPIFaults = []weighted[string]{{98, ""}, {1, cloudLostReply}, {1, cloudRateLimit}}
)

// cloudKinds describes the fake of each provider type that the -cloud flag accepts.
var cloudKinds = map[string]cloudKind{
	"ec2":     ec2Kind,
	"gcp":     gcpKind,
	"hetzner": hetznerKind,
}

// cloudKind adapts the test to one cloud.
type cloudKind struct {
	// start starts a fake, which runs until ctx is done. dir is an empty directory.
	start func(ctx context.Context, dir string, pick faultPicker) (fakeCloud, error)
	// spec sets the cloud's block in the Proxy of the lifecycle with the given number.
	spec func(spec *crawl.ProxySpec, lifecycle int)
	// edit changes that block so that the instance is replaced.
	edit func(spec *crawl.ProxySpec)
	// faults must all fire during a run.
	faults []string
	// hides is how long the provider waits for an instance to appear after a lost create. It extends the limit of
	// a deletion.
	hides time.Duration
}

// faultPicker draws the fault for the next call of an API method, or "" for none. It is safe for concurrent use.
type faultPicker func(method string, choices []weighted[string]) string

// fakeCloud is the backend of one provider.
type fakeCloud interface {
	// Settings returns the provider's block of the providers file, as JSON.
	Settings() string
	// Resources names everything that exists. Each entry contains the name of its instance, if it has one. An
	// unfinished operation contains "/operations/".
	Resources() []string
	machines() []machine
	// preempt stops a running VM and reports whether there was one.
	preempt(name string) bool
}

// machine is a VM of a fakeCloud.
type machine struct {
	name, place string
	running     bool
	// marks are the ownership labels, including fairlead-proxy.
	marks map[string]string
}

// startCloud starts the fake of one provider, which runs until ctx is done.
func (r *run) startCloud(ctx context.Context, name, dir string) (fakeCloud, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	var mu sync.Mutex
	calls := map[string]int{}
	return cloudKinds[r.cloud].start(ctx, dir, func(method string, choices []weighted[string]) string {
		mu.Lock()
		defer mu.Unlock()
		calls[method]++

		f := draw(harness.NewDice(r.seed, "cloud", name, method, calls[method]), choices)
		if f != "" {
			r.progress.event(f)
		}
		return f
	})
}

func (r *run) preempt(name string) {
	for _, cloud := range r.observer.clouds {
		if cloud.preempt(name) {
			r.progress.event(cloudPreempted)
		}
	}
}

// missingFaults returns those of the faults that never fired.
func (p *progress) missingFaults(faults []string) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(faults), func(f string) bool { return p.events[f] > 0 })
}

// instancesOf reads a provider's instances directly from its backend.
func (o *observer) instancesOf(prov string) ([]instance, error) {
	cloud := o.clouds[prov]
	if cloud == nil {
		return readInstances(prov, o.stateDirs[prov])
	}
	var all []instance
	for _, vm := range cloud.machines() {
		incarnation, err := strconv.ParseInt(vm.marks["fairlead-incarnation"], 10, 64)
		if err != nil {
			// Ignore a VM without Fairlead's labels. Deleting a Proxy that has the skip-cleanup annotation removes
			// the labels and leaves the VM behind.
			continue
		}
		all = append(all, instance{
			provider: prov, name: vm.name, place: vm.place, incarnation: incarnation,
			namespace: vm.marks["fairlead-namespace"], object: vm.marks["fairlead-proxy"], uid: vm.marks["fairlead-uid"],
			lockFile: fmt.Sprintf("%s/%s/%s/%d", prov, vm.place, vm.name, incarnation),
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
		for _, vm := range cloud.machines() {
			if vm.running {
				found.processes[vm.name]++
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
