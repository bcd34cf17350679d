package inspect_test

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http/httptest"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/inspect"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/storage"
)

func TestImagesAreReadAgainOnlyAfterAChange(t *testing.T) {
	ctx := t.Context()
	c := localtest.Client(t, localtest.ControlPlane(t))
	w := world{t, c, localtest.Namespace(t, c, "images")}
	blobs, err := storage.OpenBlobs(ctx, storage.BlobOptions{Client: c, Namespace: w.namespace, Clock: clock.RealClock{}, Random: rand.Reader})
	w.must(err)

	store := storage.Store{Blobs: blobs}
	secret := w.create(`{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {user: administrator, password: correct-horse}}`)
	a := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: "shop"}, Spec: addons.AddonSpec{
		Namespace: w.namespace, Source: addons.AddonSource{Git: &addons.GitSource{Repo: "a/b", Path: "shop"}},
	}}
	w.must(c.Create(ctx, a))

	apply := func(image string) {
		pod := w.parse(`{apiVersion: v1, kind: Pod, metadata: {name: shop}, spec: {containers: [{name: app, image: %q}]}}`, image)
		render, renderErr := store.PutRender(ctx, a.Name, storage.Render{Set: manifest.Set{Objects: []manifest.Object{{Unstructured: pod}}}})
		inventory, err := store.PutInventory(ctx, a.Name, storage.Inventory{{ID: manifest.IDOf(secret)}})
		a.Status = addons.AddonStatus{Adopted: true, Sets: &addons.Sets{Render: string(render), Inventory: string(inventory)}}
		w.must(errors.Join(renderErr, err, c.Status().Update(ctx, a)))
	}

	var values [][]byte
	var valuesErr error
	var storeReads, keyReads int

	key := "first"
	sign := func([]byte) string { return key }
	worker := httptest.NewServer(inspect.New(inspect.Options{
		Addons: c, Cluster: c,
		Values: func(context.Context, *addons.Addon) ([][]byte, error) { return values, valuesErr },
		OpenStore: func(context.Context) (storage.Store, error) {
			storeReads++
			return store, nil
		},
	}).Handler(sign))
	t.Cleanup(worker.Close)

	remote := &inspect.Remote{URL: worker.URL, Client: worker.Client(), Signer: func(context.Context) (func([]byte) string, error) {
		keyReads++
		read := key

		return func([]byte) string { return read }, nil
	}}

	type outcome struct {
		image                string
		storeReads, keyReads int
	}

	for _, step := range []struct {
		name   string
		change func()
		want   outcome
	}{
		{"the first request", func() { apply("app:first-tag") }, outcome{"app:first-tag", 1, 1}},
		{"no change", func() {}, outcome{"app:first-tag", 1, 1}},
		{"a restored key", func() { key = "restored" }, outcome{"app:first-tag", 1, 2}},
		{"a changed value", func() { values = [][]byte{[]byte("first-tag")} }, outcome{"app:<secret>", 2, 2}},
		{"an upgrade", func() { apply("app:second-tag") }, outcome{"app:second-tag", 3, 2}},
		{"a rotated Secret", func() {
			w.must(c.Update(ctx, &corev1.Secret{
				ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "login"}, StringData: map[string]string{"password": "second-tag"},
			}))
		}, outcome{"app:<secret>", 4, 2}},
	} {
		step.change()

		images, err := remote.Images(ctx, a.Name)
		if err != nil || len(images) != 1 {
			t.Fatalf("%s: images = %v, %v; want one", step.name, images, err)
		}

		if got := (outcome{images[0].Image, storeReads, keyReads}); got != step.want {
			t.Errorf("%s: got %+v, want %+v", step.name, got, step.want)
		}
	}

	valuesErr = errors.New("forbidden")

	if images, err := remote.Images(ctx, a.Name); err == nil {
		t.Errorf("without access to the secrets: images = %v, want an error", images)
	}
}
