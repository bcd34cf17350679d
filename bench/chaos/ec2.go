package main

import (
	"context"
	"os"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/fakes/ec2"
)

var ec2Kind = cloudKind{
	start:  startEC2,
	spec:   func(spec *crawl.ProxySpec, _ int) { spec.EC2 = &crawl.EC2Settings{Spot: true} },
	edit:   func(spec *crawl.ProxySpec) { spec.EC2.DiskSizeGB = max(spec.EC2.DiskSizeGB, 10) + 1 },
	faults: []string{cloudLostReply, cloudRateLimit, cloudSlow, cloudLate, cloudStockout, cloudError, cloudPreempted},
	hides:  210 * time.Second,
}

var ec2Faults = map[string]ec2.Fault{
	cloudLostReply: {LoseReply: true},
	cloudRateLimit: {Code: "RequestLimitExceeded"},
	cloudSlow:      {Delay: metav1.Duration{Duration: 5 * time.Second}},
	// The instance is listed only after attemptUntil, by which Fairlead assumes that a create call has ended.
	cloudLate:     {LoseReply: true, Hide: metav1.Duration{Duration: 100 * time.Second}},
	cloudStockout: {Code: "InsufficientInstanceCapacity"},
	cloudError:    {Fail: "Server.InternalError"},
}

type ec2Cloud struct{ *ec2.Front }

func startEC2(ctx context.Context, dir string, pick faultPicker) (fakeCloud, error) {
	if err := os.Setenv("AWS_EC2_METADATA_DISABLED", "true"); err != nil {
		return nil, err
	}
	moto, err := ec2.StartMoto(ctx, dir)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, moto.Close)
	front, err := moto.Start(dir, ec2.Options{Boot: 200 * time.Millisecond, Shutdown: 200 * time.Millisecond, Throttle: true})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, front.Close)
	front.SetFaults(func(c ec2.Call) ec2.Fault {
		choices := otherAPIFaults
		switch {
		case c.DryRun():
		case c.Action == "RunInstances":
			choices = insertFaults
		case c.Action == "TerminateInstances", c.Action == "CreateSecurityGroup", c.Action == "DeleteSecurityGroup":
			choices = deleteFaults
		}
		return ec2Faults[pick(c.Action, choices)]
	})
	return ec2Cloud{front}, nil
}

// Settings shortens the stockout cooldown. Stockouts are so frequent here that all three zones would often be skipped.
func (c ec2Cloud) Settings() string {
	return `{"stockoutCooldown": "1s", ` + c.Front.Settings()[1:]
}

func (c ec2Cloud) machines() (all []machine) {
	for _, i := range c.Instances() {
		all = append(all, machine{i.Tags["Name"], c.Account + "/" + i.Zone, i.State == ec2.Running, i.Tags})
	}
	return all
}

func (c ec2Cloud) preempt(name string) bool {
	return slices.ContainsFunc(c.Instances(), func(i ec2.Instance) bool { return i.Tags["Name"] == name && c.Interrupt(i.ID, 0) })
}
