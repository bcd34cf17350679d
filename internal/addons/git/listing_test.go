package git_test

import (
	"sync"
	"testing"
	"time"
)

func TestReferenceListingCache(t *testing.T) {
	r := newRepo(t)
	first := r.commit(map[string]string{"a": "1"})
	s := r.serve(false)
	reader, now := s.reader(t), time.Now()
	reader.Now = func() time.Time { return now }
	var all sync.WaitGroup
	for range 100 {
		all.Go(func() {
			if got, err := reader.Resolve(t.Context(), s.repoURL(), "main", nil); got != first || err != nil {
				t.Errorf("%s, %v", got, err)
			}
		})
	}
	all.Wait()
	if n := s.listings.Load(); n != 1 {
		t.Errorf("100 callers asked the server %d times, want once", n)
	}

	second := r.commit(map[string]string{"a": "2"})
	r.git("branch", "late")
	for _, step := range []struct {
		what, name, want string
		later            time.Duration
		requests         int64
	}{
		{what: "a recent listing is reused", name: "main", want: first, later: time.Second},
		{what: "a missing name refreshes the listing", name: "late", want: second, requests: 1},
		{what: "the refresh updates other names", name: "main", want: second},
		{what: "an unknown name refreshes the listing", name: "none", later: time.Second, requests: 1},
		{what: "an expired listing is refreshed", name: "main", want: second, later: 4 * time.Second, requests: 1},
	} {
		t.Run(step.what, func(t *testing.T) {
			now = now.Add(step.later)
			before := s.listings.Load()
			got, err := reader.Resolve(t.Context(), s.repoURL(), step.name, nil)
			if got != step.want || (err == nil) != (step.want != "") {
				t.Errorf("%s is %q, want %q; error %v", step.name, got, step.want, err)
			}
			if n := s.listings.Load() - before; n != step.requests {
				t.Errorf("the server was asked %d times, want %d", n, step.requests)
			}
		})
	}
}
