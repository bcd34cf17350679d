package main

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"time"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/fakes/gce"
)

var gcpKind = cloudKind{
	start:  startGCP,
	spec:   gcpSpec,
	edit:   func(spec *crawl.ProxySpec) { spec.GCP.DiskSizeGB = max(spec.GCP.DiskSizeGB, 10) + 1 },
	faults: []string{cloudLostReply, cloudRateLimit, cloudSlow, cloudLate, cloudStockout, cloudError, cloudPreempted},
}

var gcpFaults = map[string]gce.Fault{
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

type gcpCloud struct{ *gce.Emulator }

func startGCP(ctx context.Context, dir string, pick faultPicker) (fakeCloud, error) {
	cloud, err := gce.Start(dir)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, cloud.Close)
	cloud.SetFaults(func(c gce.Call) gce.Fault {
		choices := otherAPIFaults
		switch c.Method {
		case "instances.insert":
			choices = insertFaults
		case "instances.delete", "addresses.insert", "addresses.delete":
			choices = deleteFaults
		}
		return gcpFaults[pick(c.Method, choices)]
	})
	return gcpCloud{cloud}, nil
}

// gcpSpec gives every third lifecycle a static address.
func gcpSpec(spec *crawl.ProxySpec, lifecycle int) {
	spec.GCP = &crawl.GCPSettings{
		Zones:       []string{"europe-west1-b", "europe-west1-c", "europe-west4-a", "us-east1-b", "us-east1-c"},
		MachineType: "e2-micro", Image: gce.Image, Spot: true,
	}
	if lifecycle%3 == 0 {
		spec.GCP.Address = "static"
	}
}

func (c gcpCloud) machines() (all []machine) {
	for _, vm := range c.VMs() {
		marks := map[string]string{"fairlead-proxy": vm.Metadata["fairlead-proxy"]}
		maps.Copy(marks, vm.Labels)
		all = append(all, machine{vm.Name, gce.Project + "/" + vm.Zone, vm.Status == "RUNNING", marks})
	}
	return all
}

func (c gcpCloud) preempt(name string) bool {
	return slices.ContainsFunc(c.VMs(), func(vm gce.VM) bool { return vm.Name == name && c.Preempt(vm.Zone, name) })
}
