package notify

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.temporal.io/sdk/testsuite"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/status/attention"
	"example.com/fairlead/temporal/wire"
)

func TestAFailingDeliveryWarnsOnceWithoutItsURL(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }))
	defer server.Close()
	ops := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "system", Name: "ops"}, Data: secret("url", server.URL+"/c4nary", "format", "slack")}
	var log strings.Builder
	s := &Sender{
		Secrets: fake.NewClientBuilder().WithObjects(ops).Build(), Namespace: "system", Now: time.Now, Log: slog.New(slog.NewTextHandler(&log, nil)),
		Record: func(context.Context, ...api.Activity) error { return nil },
	}
	env := new(testsuite.WorkflowTestSuite).NewTestActivityEnvironment()
	env.RegisterActivity(s.Deliver)
	for range 2 {
		if _, err := env.ExecuteActivity(s.Deliver, wire.Delivery{Receiver: "ops", Notification: wire.Notification{Type: attention.SyncFailed}}); err == nil {
			t.Fatal("the delivery succeeded")
		}
		env.SetHeartbeatDetails(true)
	}
	if got := log.String(); strings.Count(got, "level=WARN") != 1 || !strings.Contains(got, "502") || strings.Contains(got, "c4nary") {
		t.Errorf("log:\n%s", got)
	}
}

func TestAReceiverThatEchoesItsURLDoesNotPutItInTheError(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", "/100%"+r.RequestURI)
		w.WriteHeader(http.StatusFound)
	}))
	defer server.Close()
	r, err := parseReceiver(secret("url", server.URL+"/c4nary", "format", "slack"))
	if err != nil {
		t.Fatal(err)
	}
	const want = "the server redirects to an invalid URL"
	if err := post(t.Context(), r, time.Now(), wire.Notification{Type: attention.SyncFailed}); err == nil || err.Error() != want {
		t.Errorf("error %v, want %q", err, want)
	}
}
