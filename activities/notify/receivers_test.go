package notify

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.temporal.io/sdk/testsuite"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/status/attention"
	"example.com/fairlead/temporal/wire"
)

func TestReceiversTouchOnlyTheirOwnSecrets(t *testing.T) {
	const url = "https://hooks.slack.com/services/c4nary"
	cluster := fake.NewClientBuilder().WithObjects(
		&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "system", Name: "git"}},
		&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "system", Name: "flag"}, Data: secret("url", url)},
	).Build()
	rs := &Receivers{Live: cluster, Namespace: "system", Editable: true, Named: func(context.Context) ([]string, error) { return []string{"flag"}, nil }}
	add := func(spec api.ReceiverSpec) error {
		_, err := rs.Add(t.Context(), spec)
		return err
	}
	remove := func(name string) error {
		_, err := rs.Remove(t.Context(), name, false)
		return err
	}
	if err := add(api.ReceiverSpec{Name: "ops", URL: url, Types: []string{attention.SyncFailed}}); err != nil {
		t.Fatal(err)
	}
	for want, err := range map[string]error{
		"another Secret": add(api.ReceiverSpec{Name: "git", URL: url}),
		"the name must":  add(api.ReceiverSpec{Name: url, URL: url}),
		"url must be":    add(api.ReceiverSpec{Name: "a", URL: "/etc/c4nary"}),
		"not signed":     add(api.ReceiverSpec{Name: "a", URL: url, SigningKey: "c4nary"}),
		"unknown_entry":  remove("git"),
		"--notify":       remove("flag"),
	} {
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "c4nary") {
			t.Errorf("error = %v, want %q without the credential", err, want)
		}
	}
	got, err := rs.List(t.Context())
	want := []api.Receiver{{Name: "flag", Format: "slack", Types: []string{}, Fixed: true}, {Name: "ops", Format: "slack", Types: []string{attention.SyncFailed}}}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}

	rs.Editable = false
	if owned, ok := errors.AsType[*api.ChartOwned](add(api.ReceiverSpec{Name: "new", URL: url})); !ok || owned.Values != "notifications:\n  secrets: [\"new\"]\n" {
		t.Errorf("with the chart: %#v", owned)
	}
}

func TestARemovedReceiverIsNeitherRetriedNorReported(t *testing.T) {
	s := &Sender{Secrets: fake.NewClientBuilder().Build(), Namespace: "system", Removable: func(string) bool { return true }}
	env := new(testsuite.WorkflowTestSuite).NewTestActivityEnvironment()
	env.RegisterActivity(s.Deliver)
	if _, err := env.ExecuteActivity(s.Deliver, wire.Delivery{Receiver: "ops"}); err != nil {
		t.Errorf("delivery = %v, want it dropped", err)
	}

	now := time.Unix(1_800_000_000, 0)
	seen := attention.NewObservation()
	seen.AddDeliveries([]*api.Activity{
		{Time: now, Action: api.ActionRemoval, Kind: attention.KindReceiver, Name: "ops"},
		{Time: now, Action: api.ActionNotification, Outcome: api.SyncFailed, Receiver: "ops"},
	}, now)
	if len(seen.Findings) > 0 {
		t.Errorf("findings = %v, want none", seen.Findings)
	}
}
