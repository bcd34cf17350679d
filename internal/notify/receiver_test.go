package notify

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/activities/outcome"
	"example.com/fairlead/temporal/wire"
)

func secret(pairs ...string) map[string][]byte {
	data := map[string][]byte{}
	for i := 0; i < len(pairs); i += 2 {
		data[pairs[i]] = []byte(pairs[i+1])
	}
	return data
}

// The expected value comes from the npm package standardwebhooks.
func TestSignatureMatchesStandardWebhooks(t *testing.T) {
	key, err := signingKey("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")
	got := signature(key, "msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", []byte(`{"test": 2432232314}`))
	if want := "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="; got != want || err != nil {
		t.Errorf("got %s (%v), want %s", got, err, want)
	}
}

func TestSlackTextCannotInjectMarkupOrMentions(t *testing.T) {
	got := slackMessageOf(wire.Notification{
		Type: approvalNeeded, Kind: "Addon", Name: "web", URL: "https://console/addons/web#changes",
		Message: "``` <!channel> @here <https://other.example|*click*> &lt;",
	})
	want := "*Approval needed*: Addon `web`\n```\n''' &lt;!channel&gt; @\u200bhere &lt;https:\u200b//other.example|*click*&gt; &amp;lt;\n```\n" +
		"<https://console/addons/web#changes|Review the changes>"
	if diff := cmp.Diff(want, got.Text); diff != "" {
		t.Error(diff)
	}
}

func TestInvalidReceiversAreRejectedWithoutQuotingThem(t *testing.T) {
	const address = "https://receiver.example/c4nary"
	for want, data := range map[string]map[string][]byte{
		"must be an http":        secret("url", "c4nary\x00"),
		"add the key signingKey": secret("url", address),
		"must be base64":         secret("url", address, "signingKey", "whsec_c4nary!"),
		"json or slack":          secret("url", address, "format", "c4nary"),
		"may list only":          secret("url", address, "format", "slack", "types", "sync-failed, c4nary"),
	} {
		if _, err := parseReceiver(data); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "c4nary") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	r, err := parseReceiver(secret("url", "https://hooks.slack.com/services/x\n", "types", "sync-failed,pool-stalled\n"))
	if err != nil || r.format != formatSlack || !r.wants(wire.Notification{Type: poolStalled}) || r.wants(wire.Notification{Type: rolledBack}) {
		t.Errorf("got %+v, %v", r, err)
	}
}

func TestOnlyA2xxResponseCountsAsDelivered(t *testing.T) {
	status := make(chan int, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		code := <-status
		if w.Header().Set("Location", "/elsewhere"); code == http.StatusTooManyRequests {
			w.Header().Set("Retry-After", "30")
		}
		http.Error(w, r.URL.Path, code)
	}))
	r, err := parseReceiver(secret("url", server.URL+"/c4nary", "signingKey", "key"))
	if err != nil {
		t.Fatal(err)
	}
	for code, want := range map[int]string{202: "delivered", 302: "retry", 404: "retry", 500: "retry", 410: "give up", 429: "30s"} {
		status <- code
		got, later := "retry", &outcome.NotYet{}
		switch err = post(t.Context(), r, wire.Notification{}, time.Now()); {
		case err == nil:
			got = "delivered"
		case strings.Contains(err.Error(), "c4nary"):
			got = err.Error()
		case errors.Is(err, outcome.ErrPermanent):
			got = "give up"
		case errors.As(err, &later):
			got = later.After.String()
		}
		if got != want {
			t.Errorf("status %d: %s, want %s", code, got, want)
		}
	}
	server.Close()
	if err := post(t.Context(), r, wire.Notification{}, time.Now()); err == nil || strings.Contains(err.Error(), "c4nary") || strings.Contains(err.Error(), "127.0.0.1") {
		t.Errorf("with a dead receiver: %v", err)
	}
}
