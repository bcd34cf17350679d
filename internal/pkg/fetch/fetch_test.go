package fetch_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const secret = "s3cr3t"

func TestCredentials(t *testing.T) {
	password := &fetch.Credentials{Username: "me", Password: secret}
	for _, tt := range []struct {
		name, url string
		creds     *fetch.Credentials
		refused   string
	}{
		{"go over https", "https://charts.example.com/x", password, ""},
		{"go over http within this machine", "http://127.0.0.1:80/x", password, ""},
		{"go to localhost", "http://localhost/x", &fetch.Credentials{Token: secret}, ""},
		{"do not go over http", "http://charts.example.com/x?token=" + secret, password, "over https only"},
		{"do not go over http as a token", "HTTP://10.0.0.1/x", &fetch.Credentials{Token: secret}, "over https only"},
		{"have no line breaks", "https://charts.example.com/x", &fetch.Credentials{Token: secret + "\n"}, "line break"},
		{"may be nil over http", "http://charts.example.com/x", nil, ""},
		{"may be empty over http", "http://charts.example.com/x", &fetch.Credentials{}, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			u, err := url.Parse(tt.url)
			must(t, err)
			err = tt.creds.Check(u)
			if tt.refused == "" {
				must(t, err)
				return
			}
			if !errors.Is(err, fetch.ErrPermanent) || !strings.Contains(err.Error(), tt.refused) || strings.Contains(err.Error(), secret) {
				t.Errorf("error %v, want one that says %q", err, tt.refused)
			}
		})
	}
	t.Run("are not printed", func(t *testing.T) {
		in := struct{ C fetch.Credentials }{*password}
		for _, form := range []string{"%v", "%+v", "%#v", "%s", "%q"} {
			for _, of := range []any{password, *password, in} {
				if text := fmt.Sprintf(form, of); strings.Contains(text, secret) {
					t.Errorf("%s of %T is %s", form, of, text)
				}
			}
		}
	})
}

func TestFlights(t *testing.T) {
	t.Run("a panic fails every waiter, and the next call runs again", func(t *testing.T) {
		var flights fetch.Flights[string, int]
		begun, blocked := make(chan struct{}), make(chan struct{})
		failed := make(chan error, 2)
		join := func(get func(context.Context) (int, error)) {
			_, err := flights.Join(t.Context(), "key", time.Minute, get)
			failed <- err
		}
		go join(func(context.Context) (int, error) {
			close(begun)
			<-blocked
			panic("broken")
		})
		<-begun
		go join(func(context.Context) (int, error) { return 0, errors.New("of its own") })
		eventually.Until(t, "both wait", func() bool { return flights.Waiting() == 2 })
		close(blocked)
		for range 2 {
			if err := <-failed; !errors.Is(err, fetch.ErrPermanent) || !strings.Contains(err.Error(), "broken") {
				t.Errorf("error %v", err)
			}
		}
		got, err := flights.Join(t.Context(), "key", time.Minute, func(context.Context) (int, error) { return 3, nil })
		if got != 3 || err != nil {
			t.Errorf("%d, %v", got, err)
		}
	})
	t.Run("a canceled caller returns at once", func(t *testing.T) {
		var flights fetch.Flights[string, int]
		ctx, leave := context.WithCancel(t.Context())
		blocked := make(chan struct{})
		_, err := flights.Join(ctx, "key", time.Minute, func(inner context.Context) (int, error) {
			leave()
			<-inner.Done() // canceled when the last waiter leaves
			<-blocked      // Join must not wait for this
			return 0, nil
		})
		if !errors.Is(err, context.Canceled) {
			t.Errorf("error %v", err)
		}
		close(blocked)
		flights.Wait()
	})
	t.Run("time is bounded", func(t *testing.T) {
		var flights fetch.Flights[string, int]
		_, err := flights.Join(t.Context(), "key", time.Millisecond, func(inner context.Context) (int, error) {
			<-inner.Done()
			return 0, inner.Err()
		})
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("error %v", err)
		}
	})
}

func TestListenerIdleTimeout(t *testing.T) {
	for _, tt := range []struct {
		name, sent string
		silence    time.Duration
	}{
		{"before the headers", "", 100 * time.Millisecond},
		{"within the body", "begun", 10 * time.Second}, // the first bytes must arrive within this time
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if tt.sent != "" {
					_, _ = w.Write([]byte(tt.sent))
					_ = http.NewResponseController(w).Flush()
				}
				<-r.Context().Done()
			}))
			defer s.Close()
			client := &http.Client{Transport: fetch.Listener{Transport: s.Client().Transport, Silence: tt.silence}}
			var got strings.Builder
			resp, err := client.Get(s.URL)
			if err == nil {
				err = errors.Join(fetch.Copy(&got, resp.Body, 100), resp.Body.Close())
			}
			if !errors.Is(err, fetch.ErrTemporary) || !strings.Contains(err.Error(), "sent nothing for too long") || got.String() != tt.sent {
				t.Errorf("received %q, error %v", got.String(), err)
			}
		})
	}
}

func TestCacheEviction(t *testing.T) {
	now := time.Now()
	room := fetch.Cache{
		Dir: t.TempDir(), Max: 10,
		Now:  func() time.Time { return now },
		Owns: func(name string) bool { return len(name) == 1 },
	}
	put := func(name string) {
		must(t, os.MkdirAll(filepath.Join(room.Dir, name, "deep"), 0o700))
		must(t, os.WriteFile(filepath.Join(room.Dir, name, "deep", "file"), []byte("five."), 0o600))
		must(t, room.Use(name))
		now = now.Add(time.Second)
	}
	names := func() (names []string) {
		entries, err := os.ReadDir(room.Dir)
		must(t, err)
		for _, e := range entries {
			names = append(names, e.Name())
		}
		return names
	}
	makeRoom := func(busy string) {
		t.Helper()
		must(t, room.Make(func(name string) bool { return name == busy }))
	}
	for _, name := range []string{"a", "b", "c", "foreign", fetch.Unfinished + "1"} {
		put(name)
	}
	must(t, room.Use("b")) // now a is older than c, and c than b
	makeRoom("a")
	if diff := cmp.Diff([]string{"a", "foreign", fetch.Unfinished + "1"}, names()); diff != "" {
		t.Errorf("want only busy, unfinished and unrelated entries retained: %s", diff)
	}
	now = now.Add(2 * time.Hour)
	room.Max = 1000
	makeRoom("")
	if diff := cmp.Diff([]string{"a", "foreign"}, names()); diff != "" {
		t.Errorf("below capacity, want only abandoned writes deleted: %s", diff)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
