//go:build verify || ec2

package ec2

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/providertest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// accountHarness builds the contract harness from API calls only, so that moto and a real account share it.
func accountHarness(t *testing.T, settings string) providertest.Harness {
	t.Helper()
	admin := build(t, providertest.Cluster, settings)
	// An account remembers client tokens, and every test uses the same instance names. A new provider name gives
	// this test its own tokens.
	name := "test-" + strings.ToLower(rand.Text()[:8])
	h := providertest.Harness{
		New: func(clusterID string) provider.Provider {
			p, _ := Builder(clusterID)(name, []byte(settings)) // The same settings built admin.
			return p
		},
		HasNoHalt:    "a stopped instance is recreated",
		HasNoSilence: "a real zone cannot be made unreachable",
	}
	places, err := admin.Places(t.Context(), "", &h.Spec)
	if err != nil {
		t.Fatal(err)
	}
	h.Place = places[0]
	at, _ := admin.home(t.Context())
	do := func(action string, q query) {
		if err := admin.call(context.Background(), at, action, q, nil); err != nil {
			t.Error(err)
		}
	}
	// A disowned instance retains only the tag Name. These are the names that the contract suite uses.
	var names []string
	for uid := range strings.FieldsSeq("a theirs heard silent ours-0 ours-1 ours-2") {
		names = append(names, provider.InstanceName(uid))
	}
	existing := func(names ...string) []instance {
		all, err := admin.describe(context.Background(), at, query{}.filter("tag:Name", names...).filter("instance-state-name", existingStates...), nil)
		if err != nil {
			t.Error(err)
		}
		return all
	}
	groups := func() []group {
		all, err := admin.groups(context.Background(), at, query{}.filter("tag:fairlead-cluster", providertest.Cluster, providertest.OtherCluster))
		if err != nil {
			t.Error(err)
		}
		return all
	}
	h.Serves = func(inst provider.Instance) bool {
		return slices.ContainsFunc(existing(inst.Name), func(i instance) bool { return i.State == stateRunning })
	}
	h.Stop = func(_ *testing.T, id provider.ID) {
		do("StopInstances", query{}.list("InstanceId", existing(id.Name)[0].ID))
	}
	h.Foreign = func(t *testing.T, id provider.ID) func() bool {
		other := h.New(providertest.OtherCluster)
		inst, err := other.Create(t.Context(), h.Request(providertest.OtherCluster, "a"))
		if err := errors.Join(err, other.Disown(t.Context(), id)); err != nil {
			t.Fatal(err)
		}
		do("CreateTags", query{"ResourceId.1": inst.ProviderID, "Tag.1.Key": tagInstance, "Tag.1.Value": id.Name})
		eventually.Until(t, "the tag is listed", func() bool { return existing(id.Name)[0].name() == id.Name })
		return func() bool { return h.Serves(inst) && existing(id.Name)[0].name() == id.Name }
	}
	h.Left = func() (ids []string) {
		for _, i := range existing(names...) {
			ids = append(ids, i.ID)
		}
		for _, g := range groups() {
			ids = append(ids, g.ID)
		}
		return ids
	}
	// Each step quadruples the time after which the call is interrupted.
	h.Kill = func(t *testing.T, call providertest.Call, req provider.Request, steps int) bool {
		if steps > 7 {
			t.Fatalf("%s never succeeds", call)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond<<(2*steps))
		defer cancel()
		return call.Make(ctx, h.New(providertest.Cluster), req) == nil
	}
	t.Cleanup(func() {
		eventually.Within(t, "the test's instances are terminated", 5*time.Minute, func() bool {
			left := existing(names...)
			for _, i := range left {
				do("TerminateInstances", query{}.list("InstanceId", i.ID))
			}
			return len(left) == 0
		})
		for _, g := range groups() {
			do("DeleteSecurityGroup", query{"GroupId": g.ID})
		}
	})
	return h
}
