package plan_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/plan"
)

func TestOnlyServiceAccountsAreAccounts(t *testing.T) {
	got := plan.NewInstallation("system", "", "admin", "", "system:serviceaccount:egress:fairlead-worker").Accounts

	if diff := cmp.Diff([]addons.ServiceAccountRef{{Namespace: "egress", Name: "fairlead-worker"}}, got); diff != "" {
		t.Errorf("accounts (-want +got):\n%s", diff)
	}
}

func TestTemporalsAddressNamesAService(t *testing.T) {
	for address, want := range map[string]string{
		"frontend:7233":                            "system/frontend",
		"frontend.temporal:7233":                   "temporal/frontend",
		"frontend.temporal.svc:7233":               "temporal/frontend",
		"dns:///frontend.temporal.svc.k8s.io:7233": "temporal/frontend",
		"prod.a1b2c.tmprl.cloud:7233":              "/",
		"127.0.0.1:7233":                           "/",
	} {
		if got := plan.NewInstallation("system", address).Temporal.String(); got != want {
			t.Errorf("Service of %s = %s, want %s", address, got, want)
		}
	}
}
