package gcp_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	compute "cloud.google.com/go/compute/apiv1"
	"cloud.google.com/go/compute/apiv1/computepb"
	"google.golang.org/api/googleapi"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/gcp"
	"example.com/fairlead/activities/provider/providertest"
)

// project builds the contract harness from API calls only, so that the emulator
// and a real project share it.
type project struct {
	t        *testing.T
	id, zone string
	settings string
}

func (p project) harness() providertest.Harness {
	h, client := baseHarness(), gcp.InstancesClient(p.open(providertest.Cluster))
	h.Place, h.Spec.GCP.Zone = p.id+"/"+p.zone, p.zone
	h.New, h.Kill = p.open, p.kill
	h.HasNoSilence = "a real zone cannot be made unreachable"
	get := func(name string) *computepb.Instance {
		vm, err := client.Get(context.Background(), &computepb.GetInstanceRequest{Project: p.id, Zone: p.zone, Instance: name})
		if reply, ok := errors.AsType[*googleapi.Error](err); err != nil && (!ok || reply.Code != http.StatusNotFound) {
			p.t.Fatal(err)
		}
		return vm
	}
	h.Serves = func(inst provider.Instance) bool { return get(inst.Name).GetStatus() == "RUNNING" }
	h.Stop = func(t *testing.T, id provider.ID) {
		p.wait(client.Stop(t.Context(), &computepb.StopInstanceRequest{Project: p.id, Zone: p.zone, Instance: id.Name}))
	}
	h.Foreign = func(t *testing.T, id provider.ID) func() bool {
		other := p.open(providertest.OtherCluster)
		_, err := other.Create(t.Context(), h.Request(providertest.OtherCluster, "a"))
		if err := errors.Join(err, other.Disown(t.Context(), id)); err != nil {
			t.Fatal(err)
		}
		before := get(id.Name).GetLabelFingerprint()
		return func() bool {
			return h.Serves(provider.Instance{ID: id}) && get(id.Name).GetLabelFingerprint() == before
		}
	}
	// Read only the instance names that the contract suite uses, because the cleanup deletes every instance
	// that Left returns.
	h.Left = func() (names []string) {
		for uid := range strings.FieldsSeq("a theirs heard silent ours-0 ours-1 ours-2") {
			if name := provider.InstanceName(uid); get(name) != nil {
				names = append(names, name)
			}
		}
		return names
	}
	p.t.Cleanup(func() {
		for _, name := range h.Left() {
			p.wait(client.Delete(context.Background(), &computepb.DeleteInstanceRequest{Project: p.id, Zone: p.zone, Instance: name}))
		}
	})
	return h
}

func (p project) open(clusterID string) provider.Provider {
	built, err := gcp.Builder(clusterID)("gcp", []byte(p.settings))
	if err != nil {
		p.t.Fatal(err)
	}
	return built
}

func (p project) wait(op *compute.Operation, err error) {
	for ; err == nil && !op.Done(); err = op.Poll(context.Background()) {
		<-time.After(200 * time.Millisecond)
	}
	if err != nil {
		p.t.Error(err)
	}
}

// kill interrupts the call after a time that quadruples with each step.
func (p project) kill(t *testing.T, call providertest.Call, req provider.Request, steps int) bool {
	if steps > 7 {
		t.Fatalf("%s never succeeds", call)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond<<(2*steps))
	defer cancel()
	return call.Make(ctx, p.open(providertest.Cluster), req) == nil
}
