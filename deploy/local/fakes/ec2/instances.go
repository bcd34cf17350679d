package ec2

import (
	"context"
	"encoding/base64"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/deploy/local/fakes/guest"
)

// The states of an instance.
const (
	Pending      = "pending"
	Running      = "running"
	Stopped      = "stopped"
	ShuttingDown = "shutting-down"
	Terminated   = "terminated"
)

// Instance is what the front knows about an instance.
type Instance struct {
	ID, Zone, State     string
	PublicIP, PrivateIP string
	Tags                map[string]string
	// Launch has the parameters of RunInstances.
	Launch url.Values

	origin      Call
	reservation string
	guest       *guest.Proxy
	// visible is when the instance is first listed, and `due` when it moves to its next state.
	visible, due time.Time
	// reason is the code of its state reason. A pending instance with a reason fails to start.
	reason      string
	interrupted bool
}

// Instances returns the instances that are not terminated, including those that are not listed yet.
func (f *Front) Instances() []Instance {
	f.mu.Lock()
	defer f.mu.Unlock()
	var all []Instance
	for _, i := range f.instances {
		if i.State != Terminated {
			all = append(all, *i)
			all[len(all)-1].Tags = maps.Clone(i.Tags)
		}
	}
	return all
}

// Resources names the instances that are not terminated, and the security groups that were created.
func (f *Front) Resources() (names []string) {
	for _, i := range f.Instances() {
		names = append(names, fmt.Sprintf("instance %s %s", i.ID, i.Tags["Name"]))
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, name := range f.groups {
		names = append(names, fmt.Sprintf("group %s %s", id, name))
	}
	return names
}

// Interrupt gives notice to a running Spot Instance, and terminates it after that time. It reports whether there
// was such an instance.
func (f *Front) Interrupt(id string, notice time.Duration) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	i := f.find(id)
	if i == nil || i.State != Running || i.interrupted || i.Launch.Get("InstanceMarketOptions.MarketType") != "spot" {
		return false
	}
	i.interrupted, i.due = true, time.Now().Add(notice)
	return true
}

func (f *Front) find(id string) *Instance {
	if at := slices.IndexFunc(f.instances, func(i *Instance) bool { return i.ID == id }); at >= 0 {
		return f.instances[at]
	}
	return nil
}

func (f *Front) tick(ctx context.Context) {
	for ticks := time.Tick(100 * time.Millisecond); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
			f.mu.Lock()
			f.advance()
			f.mu.Unlock()
		}
	}
}

// advance moves the instances whose time has come to their next state.
func (f *Front) advance() {
	for _, i := range f.instances {
		if i.due.IsZero() || i.due.After(time.Now()) {
			continue
		}
		i.due = time.Time{}
		switch {
		case i.State == Pending && i.reason == "":
			i.boot()
		case i.State == Running:
			i.shutDown("Server.SpotInstanceTermination", f.options.Shutdown)
		default:
			i.State = Terminated
			f.forward(i.origin.with("TerminateInstances", "InstanceId.1", i.ID))
		}
	}
}

func (i *Instance) boot() {
	userData, _ := base64.StdEncoding.DecodeString(i.Launch.Get("UserData"))
	proxy, err := guest.Start(string(userData), i.PublicIP, i.PrivateIP)
	i.State, i.guest = Running, proxy
	if err != nil {
		i.shutDown("Server.InternalError", 0)
	}
}

func (i *Instance) shutDown(reason string, after time.Duration) {
	i.guest.Close()
	i.State, i.reason, i.due = ShuttingDown, reason, time.Now().Add(after)
}

// overlay corrects moto's description of the instance.
func (i *Instance) overlay(item *node) {
	item.at("instanceState", "name").Text = i.State
	item.at("privateIpAddress").Text = i.PrivateIP
	item.at("ipAddress").Text = ""
	if i.State == Running && i.Launch.Get("NetworkInterface.1.AssociatePublicIpAddress") == "true" {
		item.at("ipAddress").Text = i.PublicIP
	}
	if i.State == ShuttingDown || i.State == Terminated {
		_, words, _ := strings.Cut(i.reason, ".")
		item.at("stateReason", "code").Text = i.reason
		item.at("stateReason", "message").Text = i.reason + ": " + words
	}
}
