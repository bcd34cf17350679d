package runs

import (
	"net/url"
	"testing"

	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/temporal/temporalui"
	"example.com/fairlead/temporal/wire"
)

func TestThePrintedLinkListsWaitingPlans(t *testing.T) {
	address, namespace := localtest.Temporal(t)
	c := localtest.DialTemporal(t, address, namespace)

	start := func(id, kind, phase string) {
		_, err := c.ExecuteWorkflow(t.Context(), client.StartWorkflowOptions{
			ID: id, TaskQueue: "unserved", TypedSearchAttributes: temporal.NewSearchAttributes(wire.KeyAddonPhase.ValueSet(phase)),
		}, kind)
		check(t, err)
	}

	start("closed", wire.WorkflowAddon, wire.AddonOutOfSync)
	check(t, c.TerminateWorkflow(t.Context(), "closed", "", "test"))
	start("idle", wire.WorkflowAddon, wire.AddonSynced)
	start("operation", wire.WorkflowAddonSync, wire.AddonSyncing)
	start("waiting", wire.WorkflowAddon, wire.AddonOutOfSync)

	for hasAttributes, want := range map[bool][]string{true: {"waiting"}, false: {"idle", "waiting"}} {
		link, err := url.Parse(temporalui.UI{URL: "http://ui", Namespace: namespace}.WaitingPlans(hasAttributes))
		check(t, err)
		awaitList(t, c, link.Query().Get("query"), want...)
	}
}
