package storage_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"example.com/fairlead/internal/addons/storage"
)

func (f *fixture) evict(keep ...storage.Digest) {
	f.Helper()
	if err := f.store.Evict(f.Context(), web, keep); err != nil {
		f.Fatal(err)
	}
}

// putSets stores n sets of the given size, one second apart.
func (f *fixture) putSets(n, bytes int) []storage.Digest {
	f.Helper()

	var all []storage.Digest
	for range n {
		all = append(all, f.put(web, storage.KindPlan, random(f.T, bytes)))
		f.advance(time.Second)
	}
	return all
}

// remaining returns the indexes of the sets that still exist.
func (f *fixture) remaining(sets []storage.Digest) (there []int) {
	f.Helper()
	for i, d := range sets {
		_, err := f.get(d)
		switch {
		case err == nil:
			there = append(there, i)
		case !errors.Is(err, storage.ErrNotFound):
			f.Errorf("set %d: %v", i, err)
		}
	}
	return there
}

func TestEvictRetainsNewestAndProtectedSets(t *testing.T) {
	const chunk = 900*kib - 100
	for name, test := range map[string]struct {
		sets, bytes int
		keep        []int
		want        []int
	}{
		"ten":                        {sets: 10, bytes: 100, want: []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}},
		"more than ten":              {sets: 12, bytes: 100, want: []int{2, 3, 4, 5, 6, 7, 8, 9, 10, 11}},
		"the oldest is kept":         {sets: 12, bytes: 100, keep: []int{0}, want: []int{0, 3, 4, 5, 6, 7, 8, 9, 10, 11}},
		"more than 4 MiB":            {sets: 6, bytes: chunk, want: []int{2, 3, 4, 5}},
		"more than 4 MiB is kept":    {sets: 6, bytes: chunk, keep: []int{0, 1, 2, 3, 4}, want: []int{0, 1, 2, 3, 4}},
		"one that is more than that": {sets: 2, bytes: 5 * mib, keep: []int{0}, want: []int{0}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newStore(t)
			others := f.put("db", storage.KindPlan, []byte("of another add-on"))
			sets := f.putSets(test.sets, test.bytes)

			var keep []storage.Digest
			for _, i := range test.keep {
				keep = append(keep, sets[i])
			}
			f.advance(time.Hour)
			f.evict(keep...)
			if diff := cmp.Diff(test.want, f.remaining(sets)); diff != "" {
				t.Errorf("other sets are left (- wanted, + there):\n%s", diff)
			}
			f.wantSet(others, []byte("of another add-on"))
			if test.bytes < chunk && len(f.chunks()) != len(test.want)+1 {
				t.Errorf("%d Secrets are left", len(f.chunks()))
			}
		})
	}
}

func TestEvictRetainsRecentlyStoredSets(t *testing.T) {
	f := newStore(t)
	again := []byte("stored long ago, and again")
	d := f.put(web, storage.KindPlan, again)
	old := f.putSets(11, 100)
	f.advance(time.Hour)
	young := f.putSets(12, 100)
	f.put(web, storage.KindPlan, again)
	f.evict()
	if n := len(f.remaining(young)); n != 12 {
		t.Errorf("of the 12 that were just stored, %d are left", n)
	}
	f.wantSet(d, again)
	if there := f.remaining(old); there != nil {
		t.Errorf("of those of an hour ago, %v are left", there)
	}
}

// A set may be stored again while another process is evicting it.
func TestSetStoredDuringItsEvictionSurvives(t *testing.T) {
	data := random(t, 2*mib)
	for nth := range 3 {
		t.Run(fmt.Sprint("before deletion ", nth), func(t *testing.T) {
			f := newStore(t)
			d := f.put(web, storage.KindRender, data)
			f.putSets(11, 100)
			f.advance(time.Hour)
			deletions := 0
			racing := f.open(interceptor.NewClient(f.client, interceptor.Funcs{
				Delete: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
					if deletions == nth {
						f.put(web, storage.KindRender, data)
					}
					deletions++
					return c.Delete(ctx, o, opts...)
				},
			}), f.store.Namespace)
			if err := racing.Evict(t.Context(), web, nil); err != nil {
				t.Fatal(err)
			}
			if deletions <= nth {
				t.Fatalf("only %d Secrets were deleted", deletions)
			}
			f.wantSet(d, data)
		})
	}
}

func TestDropDeletesAllSetsOfAnAddon(t *testing.T) {
	f := newStore(t)
	others := f.put("db", storage.KindRender, []byte("of another add-on"))
	d := f.put(web, storage.KindRender, random(t, 2*mib))
	f.put(web, storage.KindInventory, []byte("a"))
	for range 2 { // Drop is idempotent
		if err := f.store.Drop(t.Context(), web); err != nil {
			t.Fatal(err)
		}
	}

	if _, err := f.get(d); !errors.Is(err, storage.ErrNotFound) {
		t.Errorf("a dropped set is read with %v", err)
	}
	if n := len(f.chunks()); n != 1 {
		t.Errorf("%d Secrets are left, want that of the other", n)
	}
	f.wantSet(others, []byte("of another add-on"))
}
