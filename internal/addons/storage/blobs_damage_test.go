package storage_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"example.com/fairlead/internal/addons/storage"
)

// replace recreates the immutable Secret s with an edit.
func (f *fixture) replace(s corev1.Secret, edit func(s *corev1.Secret)) {
	f.Helper()
	if err := f.client.Delete(f.Context(), &s); err != nil {
		f.Fatal(err)
	}
	edit(&s)
	s.ResourceVersion, s.UID = "", ""
	if err := f.client.Create(f.Context(), &s); err != nil {
		f.Fatal(err)
	}
}

func TestDamageIsReportedAndRepairedByPut(t *testing.T) {
	large := random(t, 2*mib)
	small := []byte("kind: ConfigMap\n")
	bomb := packed(t, strings.Repeat("0", 64*mib+1))
	flip := func(s *corev1.Secret) { s.Data["set.gz"][len(s.Data["set.gz"])/2] ^= 1 }
	for name, test := range map[string]struct {
		data []byte
		// chunk is the index of the chunk to edit.
		chunk       int
		edit        func(s *corev1.Secret)
		wantMessage string
	}{
		"the only chunk is altered":  {data: small, edit: flip, wantMessage: "-0 was altered"},
		"the first chunk is altered": {data: large, edit: flip, wantMessage: "-0 to 2 was altered"},
		"the last chunk is altered":  {data: large, chunk: 2, edit: flip, wantMessage: "-0 to 2 was altered"},
		"a chunk is empty":           {data: large, chunk: 1, edit: func(s *corev1.Secret) { s.Data = nil }, wantMessage: "-0 to 2 was altered"},
		"it counts no chunks":        {data: large, edit: label("chunks", "0"), wantMessage: "sets.rendimiento.ai/chunks"},
		"it counts fewer chunks":     {data: large, edit: label("chunks", "2"), wantMessage: "-0 to 1 was altered"},
		"it counts more chunks":      {data: large, edit: label("chunks", "4"), wantMessage: "-3 is missing"},
		"it counts endless chunks":   {data: large, edit: label("chunks", "999999999"), wantMessage: "sets.rendimiento.ai/chunks"},
		"it is given to another":     {data: small, edit: label("addon", "db"), wantMessage: "-0 was altered"},
		"it is called another kind":  {data: small, edit: label("kind", "plan"), wantMessage: "-0 was altered"},
		"another set is in it":       {data: small, edit: func(s *corev1.Secret) { s.Data["set.gz"] = packed(t, "kind: Secret\n") }, wantMessage: "-0 was altered"},
		"it expands to any size":     {data: small, edit: func(s *corev1.Secret) { s.Data["set.gz"] = bomb }, wantMessage: "it expands to more than 1 MiB"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newStore(t)
			d := f.put(web, storage.KindRender, test.data)
			f.replace(f.chunks()[test.chunk], test.edit)
			f.wantDamaged(d, test.wantMessage)

			if again := f.put(web, storage.KindRender, test.data); again != d {
				t.Errorf("it is %s, and then %s", d, again)
			}
			f.wantSet(d, test.data)
		})
	}
}

func label(name, value string) func(*corev1.Secret) {
	return func(s *corev1.Secret) { s.Labels["sets.rendimiento.ai/"+name] = value }
}

func packed(t *testing.T, text string) []byte {
	t.Helper()
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	if _, err := w.Write([]byte(text)); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// wantDamaged asserts that reading d fails with ErrDamaged, and that the message has the cause and the remedy.
func (f *fixture) wantDamaged(d storage.Digest, wantMessage string) {
	f.Helper()
	_, err := f.get(d)
	if !errors.Is(err, storage.ErrDamaged) {
		f.Fatalf("it is read with %v", err)
	}
	for _, want := range []string{wantMessage, f.store.Namespace, "restore it (kubectl get secret -n " + f.store.Namespace + " -l sets.rendimiento.ai/digest=" + string(d) + ")"} {
		if !strings.Contains(err.Error(), want) {
			f.Errorf("the error is %v, want one that says %q", err, want)
		}
	}
}

func TestAMissingChunkIsNamed(t *testing.T) {
	f := newStore(t)
	data := random(t, 2*mib)
	d := f.put(web, storage.KindRender, data)
	middle := f.chunks()[1]
	if err := f.client.Delete(t.Context(), &middle); err != nil {
		t.Fatal(err)
	}
	f.wantDamaged(d, "Secret "+f.store.Namespace+"/"+middle.Name+" is missing")
	f.put(web, storage.KindRender, data)
	f.wantSet(d, data)
}

func TestUnknownDigestIsNotFound(t *testing.T) {
	f := newStore(t)

	other := newStore(t).put(web, storage.KindRender, nil)
	for _, d := range []storage.Digest{"", "x", "../../secrets/other", other, other + "0", storage.Digest(strings.Repeat("z", 52))} {
		if _, err := f.get(d); !errors.Is(err, storage.ErrNotFound) {
			t.Errorf("%q is read with %v", d, err)
		}
	}
}

func TestChunksOfAnInterruptedPutAreEvicted(t *testing.T) {
	errKilled := errors.New("killed")

	data := random(t, 2*mib)
	for written := range 3 {
		f := newStore(t)
		left := written
		dying := f.open(interceptor.NewClient(f.client, interceptor.Funcs{
			Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
				if left == 0 {
					return errKilled
				}
				left--
				return c.Create(ctx, o, opts...)
			},
		}), f.store.Namespace)
		if _, err := dying.Put(t.Context(), web, storage.KindRender, data); !errors.Is(err, errKilled) {
			t.Fatalf("after %d chunks: %v", written, err)
		}
		garbage := len(f.chunks())
		if garbage != written {
			t.Fatalf("there are %d Secrets, want %d", garbage, written)
		}
		// The chunks are recent, so their Put could still be in progress.
		f.evict()
		if n := len(f.chunks()); n != garbage {
			t.Errorf("of %d Secrets that were just written, %d are left", garbage, n)
		}
		f.advance(time.Hour)
		f.evict()
		if n := len(f.chunks()); n != 0 {
			t.Errorf("of %d Secrets of no set, %d are left", garbage, n)
		}
	}
}

func TestPutReusesChunksOfAnInterruptedPut(t *testing.T) {
	f := newStore(t)
	data := random(t, 2*mib)
	d := f.put(web, storage.KindRender, data)
	first := f.chunks()[0]
	if err := f.client.Delete(t.Context(), &first); err != nil {
		t.Fatal(err)
	}

	if _, err := f.get(d); !errors.Is(err, storage.ErrNotFound) {
		t.Errorf("a set without its first chunk is read with %v", err)
	}
	before := f.chunks()
	f.put(web, storage.KindRender, data)
	f.wantSet(d, data)
	if after := f.chunks(); after[1].UID != before[0].UID || after[2].UID != before[1].UID {
		t.Error("the chunks that were there are written again")
	}
}

func TestLostKeyIsReportedUntilItIsRestored(t *testing.T) {
	f := newStore(t)
	d := f.put(web, storage.KindInventory, []byte("a"))

	var backup corev1.Secret
	if err := f.client.Get(t.Context(), client.ObjectKey{Namespace: f.store.Namespace, Name: storage.KeySecret}, &backup); err != nil {
		t.Fatal(err)
	}

	if err := f.client.Delete(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}

	f.store = f.open(f.client, f.store.Namespace) // generates another key
	f.wantDamaged(d, "or the key in Secret "+storage.KeySecret+" changed")

	// The store switches to the restored key without a restart.
	f.replace(backup, func(*corev1.Secret) {})
	f.wantSet(d, []byte("a"))
}
