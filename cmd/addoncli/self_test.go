package addoncli_test

import (
	"context"
	"errors"
	"net/http/httptest"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/proxies/lease/leader"
	"example.com/fairlead/internal/proxies/lease/leasetest"
)

// refusingWorker is the worker of an add-on that contains Fairlead.
type refusingWorker struct{ server.Inspector }

func (refusingWorker) PlanUninstall(context.Context, string) ([]api.PlanItem, error) {
	return []api.PlanItem{{Action: "keep", Blocked: "Fairlead cannot uninstall itself"}}, nil
}

func TestARefusedUninstallNeitherPromptsNorDeletes(t *testing.T) {
	s := newShell(t, addon("demo", manyObjects))
	s.terminal = true
	s.in = "y\n"

	log := localtest.Quiet()

	handler, err := server.New(server.Options{
		Tokens:  operatorTokens(t),
		Elector: leader.New(leader.Options{Place: leasetest.NewPlace(), Log: log}), Secrets: s.cluster, Objects: s.cluster, Log: log, Workflows: noWorkflows{},
		Addons: &server.Addons{Cache: s.cluster, Objects: s.cluster, Live: s.cluster, Sets: s, Inspector: refusingWorker{}},
	})
	if err != nil {
		t.Fatal(err)
	}

	served := httptest.NewServer(testutil.AsOperator(handler))
	t.Cleanup(served.Close)
	t.Setenv(cli.EnvURL, served.URL)

	s.mustFail("Fairlead cannot uninstall itself", "uninstall", "demo")

	if s.out.Len() > 0 {
		t.Errorf("printed %q, want no summary and no prompt", &s.out)
	}

	direct, err := api.New(api.Options{URL: served.URL})
	if err != nil {
		t.Fatal(err)
	}

	_, err = direct.DeleteAddon(t.Context(), "demo", true)
	if refusal, ok := errors.AsType[*api.Error](err); !ok || refusal.Code != "cannot_uninstall" {
		t.Errorf("DeleteAddon: error = %v, want cannot_uninstall", err)
	}

	var after addons.Addon
	if err := s.cluster.Get(t.Context(), client.ObjectKey{Name: "demo"}, &after); err != nil || after.DeletionTimestamp != nil || after.Uninstalls() {
		t.Errorf("the Addon is %+v (error %v), want it unchanged", after.ObjectMeta, err)
	}

	s.mustRun("uninstall", "demo", "--keep-objects", "--yes")
}
