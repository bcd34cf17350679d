package backup

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/addons/storage"
)

// checkSecrets compares the Secrets that each add-on deploys with the add-on's rendered manifests (its render) in
// the backup, and warns about those that differ.
func (p *plan) checkSecrets(ctx context.Context, c client.Reader) {
	backedUp := savedSecrets{objects: map[id]*object{}}
	for _, o := range ofKind(p.Objects, kindSecret) {
		backedUp.objects[idOf(o)] = o
	}

	for _, a := range ofKind(p.Objects, kindAddon) {
		if err := p.checkSecretsOf(ctx, c, backedUp, a); err != nil {
			p.warn("cannot compare the Secrets of %s with the backup: %v", idOf(a), err)
		}
	}
}

func (p *plan) checkSecretsOf(ctx context.Context, c client.Reader, backedUp savedSecrets, addon *object) error {
	digest := storage.Digest(stringAt(addon, "status", "sets", "render"))
	if digest == "" {
		return nil
	}

	store, err := storage.OpenBlobs(ctx, storage.BlobOptions{Client: backedUp, Namespace: p.SystemNamespace})
	if err != nil {
		return err
	}

	render, err := storage.Store{Blobs: store}.Render(ctx, addon.GetName(), digest)
	if err != nil {
		return err
	}
	for _, saved := range render.Set.Objects {
		if saved.GroupVersionKind() != kindSecret {
			continue
		}
		var live corev1.Secret
		if err := c.Get(ctx, client.ObjectKeyFromObject(saved.Unstructured), &live); client.IgnoreNotFound(err) != nil {
			return err
		}
		if keys := changedKeys(saved.Unstructured, live.Data); len(keys) > 0 {
			p.warn("%s of %s differs from the backup in %s; if the chart reads it back with lookup, the live value is retained. "+
				"To get the saved value back, delete the Addon without uninstalling it, delete the Secret, and restore again",
				idOf(saved.Unstructured), idOf(addon), strings.Join(keys, ", "))
		}
	}
	return nil
}

// changedKeys returns the keys whose values differ between a Secret in a stored render and the live Secret's data.
// It ignores keys that are empty in the render, because a controller is expected to fill them in.
func changedKeys(saved *object, live map[string][]byte) (keys []string) {
	for key, value := range live {
		plain := stringAt(saved, "stringData", key)
		if plain == "" {
			decoded, _ := base64.StdEncoding.DecodeString(stringAt(saved, "data", key))
			plain = string(decoded)
		}
		if plain != "" && plain != string(value) {
			keys = append(keys, "data."+key)
		}
	}
	slices.Sort(keys)
	return keys
}

// savedSecrets is a client that serves the Secrets in a backup, so that storage.Blobs can read the add-ons' stored
// renders from them. It implements only Get.
type savedSecrets struct {
	client.Client
	objects map[id]*object
}

// Get returns a Secret from the backup. The error for a missing Secret is deliberately not a NotFound error. On
// NotFound, storage.OpenBlobs would try to create a new encryption key.
func (s savedSecrets) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	if o, found := s.objects[id{kindSecret, key.Namespace, key.Name}]; found {
		return runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, into)
	}

	return fmt.Errorf("the backup has no Secret %s", key)
}
