package storage_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/storage"
)

func TestRenderWithOnlyShortSecretsIsEncrypted(t *testing.T) {
	f := newStore(t)
	objects, err := manifest.Parse("a.yaml", []byte("{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {pin: '12'}}"))
	if err != nil {
		t.Fatal(err)
	}
	objects[0].Derived = mask.NoneDerived
	data, err := manifest.Encode(manifest.Set{Objects: objects})
	if err != nil {
		t.Fatal(err)
	}
	var chunk corev1.Secret

	key := client.ObjectKey{Namespace: f.store.Namespace, Name: "addon-set-" + string(f.put(web, storage.KindRender, data)) + "-0"}
	if err := f.client.Get(t.Context(), key, &chunk); err != nil {
		t.Fatal(err)
	}
	if _, err := gzip.NewReader(bytes.NewReader(chunk.Data["set.gz"])); !errors.Is(err, gzip.ErrHeader) {
		t.Errorf("the chunk can be read without the key: %v", err)
	}
}

func TestRenderWithDecryptedSecretsIsEncrypted(t *testing.T) {
	f := newStore(t)
	data, err := manifest.Encode(manifest.Set{Sensitive: [][]byte{[]byte("password")}})
	if err != nil {
		t.Fatal(err)
	}

	d := f.put(web, storage.KindRender, data)
	if got, err := f.open(f.client, f.store.Namespace).Get(t.Context(), web, storage.KindRender, d); err != nil || !bytes.Equal(got, data) {
		t.Fatalf("another process reads %q, %v", got, err)
	}
	var chunk corev1.Secret
	if err := f.client.Get(t.Context(), client.ObjectKey{Namespace: f.store.Namespace, Name: "addon-set-" + string(d) + "-0"}, &chunk); err != nil {
		t.Fatal(err)
	}
	if _, err := gzip.NewReader(bytes.NewReader(chunk.Data["set.gz"])); !errors.Is(err, gzip.ErrHeader) {
		t.Errorf("the chunk can be read without the key: %v", err)
	}
	other := newStore(t)
	chunk.Namespace, chunk.ResourceVersion = other.store.Namespace, ""
	if err := f.client.Create(t.Context(), &chunk); err != nil {
		t.Fatal(err)
	}

	if _, err := other.store.Get(t.Context(), web, storage.KindRender, d); !errors.Is(err, storage.ErrDamaged) {
		t.Errorf("with another key, got %v", err)
	}
}
