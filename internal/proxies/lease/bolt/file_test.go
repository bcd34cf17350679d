package bolt

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
)

// An unusable file is left unchanged, and the error names the remedy.
func TestInvalidFileIsRejected(t *testing.T) {
	edit := func(change func(tx *bbolt.Tx) error) func(*testing.T, string) {
		return func(t *testing.T, path string) {
			db, err := openFile(path)
			must(t, err)
			must(t, db.Update(change))
			must(t, db.Close())
		}
	}
	write := func(content []byte) func(*testing.T, string) {
		return func(t *testing.T, path string) { must(t, os.WriteFile(path, content, 0o600)) }
	}
	inLog := func(change func(value []byte) []byte) func(*testing.T, string) {
		return edit(func(tx *bbolt.Tx) error {
			b := tx.Bucket(logBucket(1))
			return b.Put(sequenceKey(1), change(bytes.Clone(b.Get(sequenceKey(1)))))
		})
	}
	const notLeaseFile, corruptFile = "is not a lease file of this version: move it away", "restore it from a backup, or move it away"
	for _, c := range []struct {
		name string
		// damage corrupts a file that has commits.
		damage func(t *testing.T, path string)
		want   []string
	}{
		{"a text", write([]byte(`{"leases": []}`)), []string{notLeaseFile, "invalid database"}},
		{"an empty file", write(nil), []string{notLeaseFile}},
		{"a long text", write([]byte(strings.Repeat("lease\n", 10_000))), []string{notLeaseFile, "invalid database"}},
		{"the first page", func(t *testing.T, path string) { must(t, os.Truncate(path, 5000)) }, []string{notLeaseFile, "invalid database"}},
		{"zeros", write(make([]byte, 64<<10)), []string{notLeaseFile, "invalid database"}},
		{"another program's file", edit(func(tx *bbolt.Tx) error { return tx.DeleteBucket(metaBucket) }), []string{notLeaseFile, format}},
		{"another format", edit(func(tx *bbolt.Tx) error {
			return tx.Bucket(metaBucket).Put(formatKey, []byte("fairlead-leases/0"))
		}), []string{notLeaseFile, format}},
		{"no generation", edit(func(tx *bbolt.Tx) error { return tx.Bucket(metaBucket).Delete(generationKey) }),
			[]string{corruptFile, "meta/generation"}},
		{"a value truncated", inLog(func(v []byte) []byte { return v[:3] }), []string{corruptFile, "log-1/0000000000000001", "truncated"}},
		{"a value of another version", inLog(func(v []byte) []byte { v[0]++; return v }),
			[]string{corruptFile, "log-1/0000000000000001", "version 2"}},
		{"a changed value", inLog(func(v []byte) []byte { v[20]++; return v }), []string{corruptFile, "log-1/0000000000000001", "checksum"}},
		{"the first half", func(t *testing.T, path string) { must(t, os.Truncate(path, 30_000)) }, []string{corruptFile, "truncated"}},
		{"pages of another file", func(t *testing.T, path string) {
			f, err := os.OpenFile(path, os.O_WRONLY, 0)
			must(t, err)
			_, err = f.WriteAt(bytes.Repeat([]byte{0xa5}, 200_000), 2*int64(os.Getpagesize()))
			must(t, errors.Join(err, f.Close()))
		}, []string{corruptFile}},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := newFile(t)
			place := newPlace(path, defaultSizes)
			j := mustLead(t, place)
			h := newHistory()
			for range 200 {
				must(t, h.next(t.Context(), j))
			}
			must(t, j.Close())
			c.damage(t, path)
			before, err := os.ReadFile(path)
			must(t, err)

			_, err = place.Lead(t.Context())
			for _, want := range append(c.want, path) {
				if err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("Lead: %v, want it to say %q", err, want)
				}
			}
			after, err := os.ReadFile(path)
			must(t, err)
			if !bytes.Equal(before, after) {
				t.Error("the file was changed")
			}
		})
	}
}

func TestUnusablePathIsRejected(t *testing.T) {
	for _, c := range []struct {
		name string
		path func(dir string) string
		want string
	}{
		{"no directory", func(dir string) string { return filepath.Join(dir, "none", "leases.db") }, "create its directory, or name another file with --leases"},
		{"a directory", func(dir string) string { return dir }, "is not a lease file"},
		{"a link to nowhere", func(dir string) string {
			must(t, os.Symlink(filepath.Join(dir, "none"), filepath.Join(dir, "link")))
			return filepath.Join(dir, "link")
		}, "name another file with --leases"},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := c.path(t.TempDir())
			_, err := newPlace(path, defaultSizes).Lead(t.Context())
			if err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), path) {
				t.Errorf("Lead: %v, want it to say %q of %s", err, c.want, path)
			}
		})
	}
}

func TestNoTemporaryFilesRemain(t *testing.T) {
	path := newFile(t)
	must(t, mustLead(t, newPlace(path, defaultSizes)).Close())
	entries, err := os.ReadDir(filepath.Dir(path))
	must(t, err)
	if len(entries) != 1 || entries[0].Name() != filepath.Base(path) {
		t.Errorf("the directory has %v, want the file alone", entries)
	}
}

func TestCorruptValueFailsTheJournal(t *testing.T) {
	place := newPlace(newFile(t), tinySizes)
	j := mustOpen(t, place)
	h := newHistory()
	must(t, h.next(t.Context(), j))
	must(t, j.db.Update(func(tx *bbolt.Tx) error {
		return tx.Bucket(logBucket(1)).Put(sequenceKey(1), []byte("no value"))
	}))
	want := "log-1/0000000000000001"
	if err := j.Load(t.Context(), func(lease.Change) error { return nil }); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Load: %v, want it to name %s", err, want)
	}
	j.start()
	var err error
	eventually.Until(t, "Commit fails", func() bool {
		err = h.next(t.Context(), j)
		return err != nil
	})
	if !strings.Contains(err.Error(), want) {
		t.Errorf("Commit: %v, want it to name %s", err, want)
	}
}
