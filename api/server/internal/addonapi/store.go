package addonapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/pkg/kube"
)

// errUnknownAddon means that the Addon in the path does not exist.
var errUnknownAddon = errors.New("there is no such add-on")

// catchUpTimeout bounds what an unavailable Kubernetes API or a lagging cache adds to a read.
const catchUpTimeout = 2 * time.Second

// store reads and annotates Addons.
type store struct {
	cache client.Reader
	// objects has no cache.
	objects request.RemovalClient
	waiter  request.Waiter
}

// list returns all Addons, sorted by name. They share memory with the cache and must not be modified.
func (s store) list(ctx context.Context) ([]addons.Addon, error) {
	ctx, cancel := context.WithTimeout(ctx, httpapi.KubeReadTimeout)
	defer cancel()
	var l addons.AddonList
	// A deep copy would cost about 100 KB per Addon.
	if err := s.cache.List(ctx, &l, client.UnsafeDisableDeepCopy); err != nil {
		return nil, err
	}
	slices.SortFunc(l.Items, func(x, y addons.Addon) int { return strings.Compare(x.Name, y.Name) })
	return l.Items, nil
}

// cachedAddon returns the Addon in the path from the cache.
func (s store) cachedAddon(r *http.Request) (*addons.Addon, error) { return readAddon(r, s.cache) }

// currentAddon returns the Addon in the path, with every write that finished before the request, such as the caller's
// own approval. While Kubernetes is unavailable, it returns the cached Addon.
func (s store) currentAddon(r *http.Request) (*addons.Addon, error) {
	ctx, cancel := context.WithTimeout(r.Context(), catchUpTimeout)
	defer cancel()
	live, err := readAddon(r.WithContext(ctx), s.objects)
	if err != nil && !errors.Is(err, errUnknownAddon) {
		return s.cachedAddon(r)
	}
	// Wait for the cache, so that the caller's next request, such as for the list, does not show an older state.
	_ = wait.PollUntilContextCancel(ctx, 10*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		cached, _ := s.cachedAddon(r.WithContext(ctx)) // it is nil after an error
		if cached == nil || live == nil {
			return cached == nil && live == nil, nil
		}
		order, err := resourceversion.CompareResourceVersion(cached.ResourceVersion, live.ResourceVersion)
		return order >= 0, err
	})
	return live, err
}

// getter is a cached or uncached object reader.
type getter interface {
	Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error
}

func readAddon(r *http.Request, from getter) (*addons.Addon, error) {
	name, err := addonName(r)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), httpapi.KubeReadTimeout)
	defer cancel()
	var addon addons.Addon
	if err := from.Get(ctx, client.ObjectKey{Name: name}, &addon); apierrors.IsNotFound(err) {
		return nil, errUnknownAddon
	} else if err != nil {
		return nil, err
	}
	return &addon, nil
}

// addonName returns the name in the path, or errUnknownAddon if it is not a valid object name.
func addonName(r *http.Request) (string, error) {
	name := httpapi.PathParam(r, "name")
	if len(validation.IsDNS1123Subdomain(name)) > 0 {
		return "", errUnknownAddon
	}
	return name, nil
}

// getForUpdate checks that the caller has the operator scope, and returns the Addon that the URL path names. It
// bypasses the cache, and fails if the Addon is being deleted.
func (s store) getForUpdate(r *http.Request, action string) (*addons.Addon, error) {
	if err := httpapi.OperatorOnly(r, action); err != nil {
		return nil, err
	}
	if err := httpapi.NoParameters(r.URL.Query(), "this route"); err != nil {
		return nil, err
	}

	return s.getUndeleted(r)
}

func (s store) getUndeleted(r *http.Request) (*addons.Addon, error) {
	addon, err := readAddon(r, s.objects)
	if err == nil && !addon.DeletionTimestamp.IsZero() {
		err = httpapi.NewError(http.StatusConflict, "being_deleted", "add-on "+addon.Name+" is being deleted")
	}
	return addon, err
}

// annotate sets an annotation, or removes it if value is nil.
func (s store) annotate(ctx context.Context, addon *addons.Addon, key string, value *string) error {
	ctx, cancel := context.WithTimeout(ctx, httpapi.KubeWriteTimeout)
	defer cancel()
	annotations, err := json.Marshal(map[string]*string{key: value})
	if err != nil {
		return err
	}
	patch := fmt.Appendf(nil, `{"metadata":{"uid":%q,"annotations":%s}}`, addon.UID, annotations)
	return s.objects.Patch(ctx, addon, client.RawPatch(types.MergePatchType, patch), kube.FieldOwner)
}

// dependents returns the names of the add-ons that depend on name.
func (s store) dependents(ctx context.Context, name string) ([]string, error) {
	all, err := s.list(ctx)
	names := []string{}
	for i := range all {
		if slices.Contains(all[i].Spec.DependsOn, addons.Dependency{Name: name}) {
			names = append(names, all[i].Name)
		}
	}
	return names, err
}
