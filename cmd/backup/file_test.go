package backup

import (
	"bytes"
	"compress/gzip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"sigs.k8s.io/yaml"
)

func parse(t *testing.T, documents ...string) (objects []*object) {
	t.Helper()
	for _, text := range documents {
		o := &object{}
		if err := yaml.Unmarshal([]byte(text), o); err != nil {
			t.Fatal(err)
		}
		objects = append(objects, o)
	}
	return objects
}

func TestDamagedFileIsNeverMisread(t *testing.T) {
	key, err := age.GenerateX25519Identity() //nolint:staticcheck // most users have X25519 keys
	if err != nil {
		t.Fatal(err)
	}
	want := &file{
		header: header{formatName, formatVersion}, Created: time.Unix(1e9, 0).UTC(), ClusterID: "old",
		Objects: parse(t, `{apiVersion: crawl.example.com/v1alpha1, kind: Proxy, metadata: {name: a}, status: {sequence: 9007199254740991}}`),
	}
	for name, recipients := range map[string][]age.Recipient{"plain": nil, "encrypted": {key.Recipient()}} {
		path := filepath.Join(t.TempDir(), "backup")
		if err := want.write(path, recipients); err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(path); err != nil || info.Mode() != 0o600 {
			t.Fatalf("%s: %v, %v, want mode 0600", name, info, err)
		}
		data, _ := os.ReadFile(path)
		accepts := func(data []byte) bool {
			got, err := decode(bytes.NewReader(data), []age.Identity{key}, 1)
			if diff := cmp.Diff(want, got, cmp.AllowUnexported(file{}), cmpopts.IgnoreFields(file{}, "id")); err == nil && diff != "" {
				t.Errorf("%s was misread (-want +got):\n%s", name, diff)
			}
			return err == nil
		}
		if !accepts(data) || accepts(append(bytes.Clone(data), "appended by a log"...)) {
			t.Errorf("%s: want exactly the written file to be accepted", name)
		}
		for i := range data {
			if accepts(data[:i]) {
				t.Errorf("%s: the first %d of %d bytes were accepted", name, i, len(data))
			}
			flipped := bytes.Clone(data)
			flipped[i] ^= 1 << (i % 8)
			accepts(flipped) // may be accepted, because the gzip header has unused bits, but must not be misread
		}
	}
}

func TestInvalidFileErrors(t *testing.T) {
	gzipped := func(text string) string {
		var b bytes.Buffer
		w := gzip.NewWriter(&b)
		_, _ = w.Write([]byte(text))
		_ = w.Close()
		return b.String()
	}
	const start = `{"format":"fairlead-backup","version":1,"clusterID":"old",`
	for content, want := range map[string]string{
		"":                           "the file is empty",
		"apiVersion: v1\nkind: List": "not a Fairlead backup",
		gzipped("a tar archive"):     "not a Fairlead backup",
		gzipped(start + strings.Repeat(" ", 1<<20)): "more than the limit of 1 MiB",
		ageMagic + "v1\n": "pass --age-identity",
		gzipped(`{"format":"fairlead-backup","version":2,"objects":{}}`):                                            "format version 2",
		gzipped(start + `"objects":[null]}`):                                                                        "object 1",
		gzipped(start + `"objects":[{"apiVersion":"v1","kind":"Pod","metadata":{"name":"not-one-of-the-kinds"}}]}`): "object 1",
	} {
		if _, err := decode(strings.NewReader(content), nil, 1); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80q: %v, want %q", content, err, want)
		}
	}
}
