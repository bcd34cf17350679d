package plan

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/metadata"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/manifest"
)

// This file predicts which claims the garbage collector deletes. Like the collector, it reads only ownerReferences. The
// StatefulSet controller records whenDeleted: Delete as such a reference, and a claim without it outlives that policy.

var statefulSetKind = schema.GroupKind{Group: "apps", Kind: "StatefulSet"}

// Claims finds out what a plan does to PersistentVolumeClaims. A confined add-on need not be able to read claims or their
// owners: it learns only the names of the claims that come from its own objects.
type Claims struct {
	Planner

	Metadata metadata.Interface
}

// ownerEffect is what a plan does to an object through its owners.
type ownerEffect struct {
	// deleted is set if the plan leaves the object none of its owners.
	deleted bool
	// deletedOwners are its direct and indirect owners that the plan deletes.
	deletedOwners []manifest.ID
	// descends is set if one of its direct or indirect owners is in the plan.
	descends bool
}

// claim is a live PersistentVolumeClaim.
type claim struct {
	ownerEffect

	id  manifest.ID
	uid types.UID
	// addon is the value of its add-on label.
	addon string
}

// cascade follows the deletions of one plan.
type cascade struct {
	Claims

	// namespaces are those whose claims matter. They include NamespaceAll if all do.
	namespaces sets.Set[string]
	planned    map[types.UID]bool
	// owners caches the results of owner.
	owners map[types.UID]ownerEffect
}

func (c Claims) cascadeOf(p *Plan) *cascade {
	out := &cascade{Claims: c, namespaces: sets.New[string](), planned: map[types.UID]bool{}, owners: map[types.UID]ownerEffect{}}

	for _, item := range p.Items {
		out.planned[item.UID] = true

		if !deletesDependents(item) {
			continue
		}

		out.owners[item.UID] = ownerEffect{deleted: true, deletedOwners: []manifest.ID{item.ID}, descends: true}

		// A cluster-scoped custom resource may own claims in any namespace. A ClusterRole is not worth that search.
		if item.ID.Namespace != "" || !scheme.Scheme.IsGroupRegistered(item.ID.Group) {
			out.namespaces.Insert(item.ID.Namespace)
		}
	}

	return out
}

// deletesDependents reports whether item deletes the objects that it owns, now or after a wait. The replacement of a
// StatefulSet orphans them.
func deletesDependents(item Item) bool {
	replaces := item.Action == Replace && item.ID.GroupKind != statefulSetKind

	return item.Action == Prune || item.Undecided || replaces
}

// claims returns the claims in c.namespaces, except those of ephemeral volumes and those that are being deleted.
func (c *cascade) claims(ctx context.Context) (all []claim, err error) {
	ctx = account.Unconfined(ctx)

	namespaces := sets.List(c.namespaces)
	if c.namespaces.Has(metav1.NamespaceAll) {
		namespaces = []string{metav1.NamespaceAll}
	}

	for _, namespace := range namespaces {
		list, err := c.Metadata.Resource(corev1.SchemeGroupVersion.WithResource("persistentvolumeclaims")).Namespace(namespace).List(ctx, metav1.ListOptions{})
		if err != nil {
			return nil, fmt.Errorf("list PersistentVolumeClaims: %w", err)
		}

		for _, live := range slices.DeleteFunc(list.Items, isDisposable) {
			effect, err := c.effectOn(ctx, &live)
			if err != nil {
				return nil, err
			}

			id := manifest.ID{GroupKind: claimKind, Namespace: live.Namespace, Name: live.Name}
			all = append(all, claim{ownerEffect: effect, id: id, uid: live.UID, addon: live.Labels[addons.LabelAddon]})
		}
	}

	return all, nil
}

func isDisposable(claim metav1.PartialObjectMetadata) bool {
	owners := claim.OwnerReferences
	ephemeral := len(owners) == 1 && owners[0].APIVersion == "v1" && owners[0].Kind == "Pod"

	return ephemeral || claim.DeletionTimestamp != nil
}

// effectOn combines the fates of an object's owners.
func (c *cascade) effectOn(ctx context.Context, o metav1.Object) (ownerEffect, error) {
	out := ownerEffect{deleted: len(o.GetOwnerReferences()) > 0}

	for _, ref := range o.GetOwnerReferences() {
		owner, err := c.owner(ctx, o.GetNamespace(), ref)
		if err != nil {
			return ownerEffect{}, err
		}

		out.deleted = out.deleted && owner.deleted
		out.deletedOwners = append(out.deletedOwners, owner.deletedOwners...)
		out.descends = out.descends || owner.descends || c.planned[ref.UID]
	}

	return out, nil
}

// owner returns the fate of the owner of an object in the given namespace.
func (c *cascade) owner(ctx context.Context, namespace string, ref metav1.OwnerReference) (ownerEffect, error) {
	if known, ok := c.owners[ref.UID]; ok {
		return known, nil
	}

	// Objects that own each other are never collected.
	c.owners[ref.UID] = ownerEffect{}

	live, err := c.readOwner(ctx, namespace, ref)

	switch {
	case apierrors.IsNotFound(err), err == nil && live.UID != ref.UID:
		c.owners[ref.UID] = ownerEffect{deleted: true}
	case err == nil:
		c.owners[ref.UID], err = c.effectOn(ctx, live)
		return c.owners[ref.UID], err
	case !isUnserved(err):
		return ownerEffect{}, fmt.Errorf("check whether a deletion reaches a PersistentVolumeClaim through a %s: %w", ref.Kind, err)
	}

	return c.owners[ref.UID], nil
}

// isUnserved reports whether err means that nobody can read an object's kind. Such an owner counts as remaining, or one
// broken operator would stop every prune in its namespace, including those of the rollback that repairs it.
func isUnserved(err error) bool {
	return meta.IsNoMatchError(err) || errors.As(err, new(*discovery.ErrGroupDiscoveryFailed)) || strings.Contains(err.Error(), "conversion webhook for")
}

func (c Claims) readOwner(ctx context.Context, namespace string, ref metav1.OwnerReference) (*metav1.PartialObjectMetadata, error) {
	kind := schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind)

	mapping, err := c.Mapper.RESTMapping(kind.GroupKind(), kind.Version)
	if err != nil {
		return nil, err
	}

	if mapping.Scope.Name() == meta.RESTScopeNameRoot {
		namespace = ""
	}

	return c.Metadata.Resource(mapping.Resource).Namespace(namespace).Get(ctx, ref.Name, metav1.GetOptions{})
}
