package storage_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/deploy/local/testcluster"
	"example.com/fairlead/internal/addons/storage"
)

func TestMain(m *testing.M) {
	testcluster.Share()
	os.Exit(localtest.Main(m))
}

const web = "web"

// The fixture's store has its limits divided by scale. kib and mib are the units at that scale.
const (
	scale = 64
	kib   = 1 << 10 / scale
	mib   = 1 << 20 / scale
)

// fixture is a store in a namespace of its own.
type fixture struct {
	*testing.T

	client client.WithWatch
	store  *storage.Blobs
	clock  *clocktesting.FakePassiveClock
	mu     sync.Mutex
	// owners records the add-on and kind of each stored set.
	owners map[storage.Digest]owner
}

type owner struct {
	addon string
	kind  storage.Kind
}

func newStore(t *testing.T) *fixture {
	t.Helper()
	f := &fixture{T: t, client: localtest.Client(t, localtest.ControlPlane(t)), clock: clocktesting.NewFakePassiveClock(time.Now()), owners: map[storage.Digest]owner{}}
	f.store = f.open(f.client, localtest.Namespace(t, f.client, "sets"))
	return f
}

func (f *fixture) open(c client.Client, namespace string) *storage.Blobs {
	f.Helper()

	s, err := storage.OpenBlobs(f.Context(), storage.BlobOptions{Client: c, Namespace: namespace, Clock: f.clock, Random: rand.Reader})
	if err != nil {
		f.Fatal(err)
	}

	s.Shrink(scale)

	return s
}

func (f *fixture) put(addon string, kind storage.Kind, data []byte) storage.Digest {
	f.Helper()
	d, err := f.store.Put(f.Context(), addon, kind, data)
	if err != nil {
		f.Fatal(err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.owners[d] = owner{addon, kind}
	return d
}

func (f *fixture) get(d storage.Digest) ([]byte, error) {
	f.mu.Lock()
	of := f.owners[d]
	f.mu.Unlock()
	return f.store.Get(f.Context(), of.addon, of.kind, d)
}

func (f *fixture) advance(d time.Duration) { f.clock.SetTime(f.clock.Now().Add(d)) }

// wantSet asserts that the set d contains data.
func (f *fixture) wantSet(d storage.Digest, data []byte) {
	f.Helper()
	got, err := f.get(d)
	if err != nil || !bytes.Equal(got, data) {
		f.Errorf("the set of %d bytes is read as %d bytes, %v", len(data), len(got), err)
	}
}

// chunks returns the Secrets of all sets, sorted by name.
func (f *fixture) chunks() []corev1.Secret {
	f.Helper()
	var secrets corev1.SecretList
	if err := f.client.List(f.Context(), &secrets, client.InNamespace(f.store.Namespace)); err != nil {
		f.Fatal(err)
	}

	return slices.DeleteFunc(secrets.Items, func(s corev1.Secret) bool { return s.Name == storage.KeySecret })
}

// random returns incompressible data.
func random(t *testing.T, size int) []byte {
	t.Helper()
	data := make([]byte, size)
	if _, err := rand.Read(data); err != nil {
		t.Fatal(err)
	}
	return data
}

func TestASetIsReadAsItWasStored(t *testing.T) {
	for name, test := range map[string]struct {
		data   []byte
		chunks int
	}{
		"nothing":         {data: nil, chunks: 1},
		"a text":          {data: []byte("kind: ConfigMap\n"), chunks: 1},
		"20 MiB of YAML":  {data: bytes.Repeat([]byte("kind: ConfigMap\n"), 20*mib/16), chunks: 1},
		"5 MiB at random": {data: random(t, 5*mib), chunks: 6},
		"nearly a chunk":  {data: random(t, 900*kib-100), chunks: 1},
	} {
		t.Run(name, func(t *testing.T) {
			f := newStore(t)
			d := f.put(web, storage.KindRender, test.data)
			f.wantSet(d, test.data)
			chunks := f.chunks()
			if len(chunks) != test.chunks {
				t.Errorf("it is in %d Secrets, want %d", len(chunks), test.chunks)
			}
			for _, chunk := range chunks {
				if n := len(chunk.Data["set.gz"]); n > 900*kib || chunk.Immutable == nil || !*chunk.Immutable {
					t.Errorf("Secret %s has %d bytes; immutable: %v", chunk.Name, n, chunk.Immutable)
				}
			}
			// Another process can read the set.
			f.store = f.open(f.client, f.store.Namespace)
			f.wantSet(d, test.data)
		})
	}
}

func TestAChunkOfTheRealSizeFitsInASecret(t *testing.T) {
	f := newStore(t)

	unscaled, err := storage.OpenBlobs(t.Context(), f.store.BlobOptions)
	if err != nil {
		t.Fatal(err)
	}

	f.store = unscaled
	data := random(t, 1<<20)
	f.wantSet(f.put(web, storage.KindRender, data), data)
}

// sensitiveAtLimit returns a sensitive set that fits in 32 chunks when compressed, but not when it is also encrypted.
func sensitiveAtLimit(t *testing.T) []byte {
	t.Helper()
	const limit = 32 * 900 * kib
	data := append([]byte(`"sensitive":[`), random(t, limit)...)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write(data)
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	// Random bytes do not compress, so the compressed size shrinks by as much as the data.
	return data[:len(data)-(packed.Len()-limit)-10]
}

func TestOversizedSetIsRejected(t *testing.T) {
	f := newStore(t)
	for name, data := range map[string][]byte{
		"plain": make([]byte, storage.MaxBytes/scale+1), "gzipped": random(t, 30*mib), "encrypted": sensitiveAtLimit(t),
	} {
		if _, err := f.store.Put(t.Context(), web, storage.KindRender, data); !errors.Is(err, storage.ErrTooLarge) || !strings.Contains(err.Error(), "add-on web") {
			t.Errorf("too large %s gave %v", name, err)
		}
	}
	if n := len(f.chunks()); n != 0 {
		t.Errorf("%d Secrets were written", n)
	}
}

func TestTheSameSetIsStoredOnce(t *testing.T) {
	f := newStore(t)
	data := random(t, 2*mib)
	first := f.put(web, storage.KindRender, data)
	names := func() (names []string) {
		for _, s := range f.chunks() {
			names = append(names, s.Name+" "+string(s.UID))
		}
		return names
	}
	before := names()

	if again := f.put(web, storage.KindRender, data); again != first {
		t.Errorf("it is %s, and then %s", first, again)
	}
	if diff := cmp.Diff(before, names()); diff != "" {
		t.Errorf("it was stored again (- before, + after):\n%s", diff)
	}

	for what, other := range map[string]storage.Digest{
		"another add-on's": f.put("db", storage.KindRender, data), "another kind's": f.put(web, storage.KindPlan, data),
	} {
		if other == first {
			t.Errorf("%s is taken for the same", what)
		}
		f.wantSet(other, data)
	}
}

func TestGetRejectsAnotherAddonOrKind(t *testing.T) {
	f := newStore(t)

	d := f.put(web, storage.KindPlan, random(t, 10))
	for _, other := range []owner{{"db", storage.KindPlan}, {web, storage.KindInventory}} {
		_, err := f.store.Get(t.Context(), other.addon, other.kind, d)
		want := "it has the plan of add-on web, not the " + string(other.kind) + " of " + other.addon
		if !errors.Is(err, storage.ErrNotFound) || !strings.Contains(err.Error(), want) {
			t.Errorf("as %v it is read with %v, want one that says %q", other, err, want)
		}
	}
}

func TestProcessesThatStartTogetherHaveOneKey(t *testing.T) {
	f := newStore(t)
	namespace := localtest.Namespace(t, f.client, "key")
	hashes := make([]string, 8)
	var all sync.WaitGroup
	for i := range hashes {
		all.Go(func() {
			s, err := storage.OpenBlobs(t.Context(), storage.BlobOptions{Client: f.client, Namespace: namespace, Clock: f.clock, Random: rand.Reader})
			if err != nil {
				t.Error(err)
				return
			}
			hashes[i] = s.Hash([]byte("a"))
		})
	}
	all.Wait()
	if same := slices.Compact(slices.Clone(hashes)); len(same) != 1 || same[0] == "" {
		t.Errorf("they hash as %q", same)
	}
}

func TestConcurrentPuts(t *testing.T) {
	f := newStore(t)
	data := random(t, 2*mib)
	var all sync.WaitGroup
	for i := range 6 {
		all.Go(func() {
			for _, each := range [][]byte{data, {byte(i)}} {
				if _, err := f.store.Put(t.Context(), web, storage.KindRender, each); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
	f.wantSet(f.put(web, storage.KindRender, data), data)
	if n := len(f.chunks()); n != 3+6 {
		t.Errorf("there are %d Secrets, want 3 and 6", n)
	}
}

func TestKeepKeyRestoresADeletedKey(t *testing.T) {
	f := newStore(t)
	digest := f.put(web, storage.KindRender, []byte("a"))
	key := &corev1.Secret{}
	read := func() error {
		return f.client.Get(t.Context(), client.ObjectKey{Namespace: f.store.Namespace, Name: storage.KeySecret}, key)
	}
	for range 2 { // the first call has nothing to restore
		if err := f.store.EnsureKey(t.Context()); err != nil || read() != nil {
			t.Fatal(err)
		}
	}
	if err := f.client.Delete(t.Context(), key); err != nil {
		t.Fatal(err)
	}

	if err := f.store.EnsureKey(t.Context()); err != nil || read() != nil {
		t.Fatal(err)
	}

	next, err := storage.OpenBlobs(t.Context(), f.store.BlobOptions)
	if err != nil {
		t.Fatal(err)
	}

	if got, err := next.Get(t.Context(), web, storage.KindRender, digest); string(got) != "a" || err != nil {
		t.Errorf("the next process reads %q, %v", got, err)
	}

	if err := f.client.Delete(t.Context(), key); err != nil {
		t.Fatal(err)
	}

	if _, err := storage.OpenBlobs(t.Context(), f.store.BlobOptions); err != nil { // generates a different key
		t.Fatal(err)
	}

	if err := f.store.EnsureKey(t.Context()); err == nil || !strings.Contains(err.Error(), f.store.Namespace+"/"+storage.KeySecret+" differs from the one in use") {
		t.Errorf("beside another key: %v", err)
	}
}

func TestOpenRejectsAMalformedKey(t *testing.T) {
	f := newStore(t)

	key := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: f.store.Namespace, Name: storage.KeySecret}}
	if err := f.client.Delete(t.Context(), key); err != nil {
		t.Fatal(err)
	}
	key.Data = map[string][]byte{"key": []byte("canary")}
	if err := f.client.Create(t.Context(), key); err != nil {
		t.Fatal(err)
	}

	_, err := storage.OpenBlobs(context.WithoutCancel(t.Context()), f.store.BlobOptions)
	if err == nil || !strings.Contains(err.Error(), f.store.Namespace+"/"+storage.KeySecret) || strings.Contains(err.Error(), "canary") {
		t.Errorf("a key of six bytes gives %v", err)
	}
}

func TestMetadataAndHashesRevealNoSecret(t *testing.T) {
	f := newStore(t)
	const canary = "canary-7f3a9b"
	d := f.put(web, storage.KindPlan, []byte(canary))
	hash := f.store.Hash([]byte(canary))
	for _, s := range f.chunks() {
		s.Data, s.ManagedFields = nil, nil
		if text := s.String(); strings.Contains(text, "canary") {
			t.Errorf("the Secret's metadata reveals the value: %s", text)
		}
	}
	plain := sha256.Sum256([]byte(canary))
	for what, text := range map[string]string{"digest": string(d), "hash": hash} {
		if text == hex.EncodeToString(plain[:]) || strings.EqualFold(text, base32.HexEncoding.WithPadding(base32.NoPadding).EncodeToString(plain[:])) {
			t.Errorf("the %s is an unkeyed hash of the value", what)
		}
	}
	if hash == string(d) || hash != f.store.Hash([]byte(canary)) || hash == f.store.Hash([]byte("other")) {
		t.Errorf("the hash is %s, and the digest %s", hash, d)
	}
	other := newStore(t)
	if hash == other.store.Hash([]byte(canary)) || d == other.put(web, storage.KindPlan, []byte(canary)) {
		t.Error("another installation has the same key")
	}
}
