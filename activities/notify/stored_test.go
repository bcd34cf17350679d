package notify

import (
	"context"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/settingstore"
	"example.com/fairlead/temporal/wire"
)

func TestANamedReceiverOverridesAStoredOne(t *testing.T) {
	var named []string

	cluster := fake.NewClientBuilder().WithObjects(&corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "system", Name: "ops"},
		Data:       secret("url", "http://127.0.0.1:1", "format", formatSlack),
	}).Build()
	rs := &Receivers{
		Live: cluster, Namespace: "system", Named: func(context.Context) ([]string, error) { return named, nil },
		Store: &settingstore.Store{Client: cluster, Key: client.ObjectKey{Namespace: "system", Name: "settings"}},
	}
	wantList := func(want ...api.Receiver) {
		t.Helper()

		got, err := rs.List(t.Context())
		if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" || err != nil {
			t.Fatalf("error = %v; receivers (-want +got):\n%s", err, diff)
		}
	}

	spec := api.ReceiverSpec{Name: "ops", URL: "http://127.0.0.1:1"}
	if _, err := rs.Add(t.Context(), spec); err != nil {
		t.Fatal(err)
	}

	if _, err := rs.Add(t.Context(), spec); err == nil || !strings.Contains(err.Error(), "entry_exists") {
		t.Errorf("adding it again: error = %v, want entry_exists", err)
	}

	wantList(api.Receiver{Name: "ops", Format: "json"})

	named = []string{"ops"}

	wantList(api.Receiver{Name: "ops", Format: formatSlack, Fixed: true})

	if _, err := rs.Remove(t.Context(), "ops", false); err == nil || !strings.Contains(err.Error(), "notifications.secrets") {
		t.Errorf("removing the named receiver: error = %v, want the chart's value", err)
	}

	named = nil

	if _, err := rs.Remove(t.Context(), "ops", false); err != nil {
		t.Fatal(err)
	}

	wantList()

	sender := &Sender{Secrets: cluster, Namespace: "system", Stored: rs}
	if err := sender.Deliver(t.Context(), wire.Delivery{Receiver: "ops"}); err != nil {
		t.Errorf("a delivery to the removed receiver is retried: %v", err)
	}
}
