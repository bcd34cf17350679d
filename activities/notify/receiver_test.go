package notify

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/status/attention"
	"example.com/fairlead/temporal/outcome"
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
	keys, err := signingKeys("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")
	got := signature(keys[0], "msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", []byte(`{"test": 2432232314}`))
	if want := "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="; got != want || err != nil {
		t.Errorf("got %s (%v), want %s", got, err, want)
	}
}

func TestSlackTextCannotInjectMarkupOrMentions(t *testing.T) {
	got := slackMessageOf(wire.Notification{
		Type: attention.ApprovalNeeded, Kind: "Addon", Name: "web", URL: "https://console/addons/web#changes",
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
	if err != nil || r.format != formatSlack || !r.wants(wire.Notification{Type: attention.PoolStalled}) || r.wants(wire.Notification{Type: attention.RolledBack}) {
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
		switch err = post(t.Context(), r, time.Now(), wire.Notification{}); {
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
	if err := post(t.Context(), r, time.Now(), wire.Notification{}); err == nil || strings.Contains(err.Error(), "c4nary") || strings.Contains(err.Error(), "127.0.0.1") {
		t.Errorf("with a dead receiver: %v", err)
	}
}

// NewWebhook of the standard's libraries decodes base64 with or without the prefix, and accepts any signature of
// the header. Receivers of released versions used the key's text, and may compare the whole header.
func TestAHexadecimalKeyVerifiesInEveryKindOfReceiver(t *testing.T) {
	key := strings.Repeat("9f", 32)
	decoded, _ := base64.StdEncoding.DecodeString(key)
	for name, verify := range map[string]func(header string, sign func([]byte) string) bool{
		"NewWebhook": func(h string, sign func([]byte) string) bool {
			return slices.Contains(strings.Fields(h), sign(decoded))
		},
		"NewWebhookRaw": func(h string, sign func([]byte) string) bool {
			return slices.Contains(strings.Fields(h), sign([]byte(key)))
		},
		"whole header": func(h string, sign func([]byte) string) bool { return h == sign([]byte(key)) },
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			sign := func(key []byte) string {
				return signature(key, r.Header.Get("Webhook-Id"), r.Header.Get("Webhook-Timestamp"), body)
			}
			if !verify(r.Header.Get("Webhook-Signature"), sign) || !strings.Contains(string(body), `"timestamp":"`) {
				w.WriteHeader(http.StatusUnauthorized)
			}
		}))
		r, err := parseReceiver(secret("url", server.URL, "signingKey", key))
		if err := errors.Join(err, post(t.Context(), r, time.Now(), wire.Notification{ID: "1"})); err != nil || r.warning() != "" {
			t.Errorf("%s: error %v, warning %q", name, err, r.warning())
		}
		server.Close()
	}
}

func TestRetryAfterIsSecondsOrADate(t *testing.T) {
	now := time.Date(1999, 12, 31, 23, 59, 0, 0, time.UTC)
	for header, want := range map[string]time.Duration{"120": 2 * time.Minute, "Fri, 31 Dec 1999 23:59:59 GMT": 59 * time.Second, "soon": 0} {
		if got := retryAfter(header, now); got != want {
			t.Errorf("%q: got %s, want %s", header, got, want)
		}
	}
}

func TestABurstBecomesAFewPacedSlackMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p pacer
		var posts []string
		var senders sync.WaitGroup
		start, refused := time.Now(), errors.New("refused")
		for range 60 {
			senders.Go(func() {
				err := p.send(t.Context(), "ops", []wire.Notification{{}}, func(group []wire.Notification) error {
					posts = append(posts, fmt.Sprint(len(group), " at ", time.Since(start)))
					return refused
				})
				if !errors.Is(err, refused) {
					t.Errorf("error %v, want that of the group", err)
				}
			})
		}
		senders.Wait()
		if diff := cmp.Diff([]string{"25 at 2s", "25 at 4s", "10 at 6s"}, posts); diff != "" {
			t.Error(diff)
		}
	})
}

func TestNoSlackMessageIsLongEnoughToBeSplit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p pacer
		var senders sync.WaitGroup
		n, posted := wire.Notification{Name: "web", Message: strings.Repeat("<&", 600), URL: "https://console/addons/web"}, 0
		for range 31 {
			senders.Go(func() {
				_ = p.send(t.Context(), "ops", []wire.Notification{n}, func(group []wire.Notification) error {
					posted += len(group)
					if size := len(slackMessageOf(group...).Text); size > 3500 {
						t.Errorf("a group of %d has %d characters", len(group), size)
					}
					return nil
				})
			})
		}
		senders.Wait()
		if posted != 31 {
			t.Errorf("%d notifications were posted, want 31", posted)
		}
	})
}
