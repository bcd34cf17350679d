package plan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/manifest"
)

// Cascade is the action of a claim that Kubernetes deletes with its owner. Only the plan of an uninstall has it.
const Cascade Action = "cascade"

// Removal plans an uninstall, which deletes the objects of r.Previous. It ignores r.Set and r.Prune. Plan
// cannot be used for this, because it rejects an empty render.
func (p Planner) Removal(ctx context.Context, r Request) (*Plan, error) {
	r.Set = manifest.Set{}
	r.Prune = true

	s := p.newSession(r)
	if err := s.findLeftovers(ctx); err != nil {
		return nil, err
	}

	if err := s.checkUndecided(); err != nil {
		return nil, err
	}
	// A confined add-on that deleted its own permissions could not finish.
	if as := account.From(ctx); as != nil {
		s.retained = Retained(s.liveLeftovers(), true, true, &as.ServiceAccountRef)
	}
	s.updateMask()

	return s.planOf(ctx, s.prune())
}

// Put adds an item to the plan of an uninstall, or replaces the item of the same object.
func (p *Plan) Put(item Item) {
	p.Items = append(slices.DeleteFunc(p.Items, func(old Item) bool { return old.ID == item.ID }), item)
	slices.SortFunc(p.Items, func(a, b Item) int { return strings.Compare(a.ID.String(), b.ID.String()) })
	p.Counts = count(p.Items)
}

// AddToRemoval adds the add-on's claims to p, the plan of its uninstall, and reports whether one of them remains.
// `rendered` has the objects and hooks of the applied render, if that is known.
func (c Claims) AddToRemoval(ctx context.Context, p *Plan, addon string, rendered []manifest.Object) (remains bool, err error) {
	cascade := c.cascadeOf(p)
	listed := map[manifest.ID]bool{}

	for _, item := range p.Items {
		listed[item.ID] = true

		if item.ID.Namespace != "" {
			cascade.namespaces.Insert(item.ID.Namespace)
		}
	}

	claims, err := cascade.tracedClaims(ctx, rendered)

	for _, claim := range claims {
		switch {
		case claim.deleted && len(claim.deletedOwners) > 0:
			p.Put(Item{ID: claim.id, Version: "v1", Action: Cascade, Note: "deleted with its owner " + claim.deletedOwners[0].String()})
		case claim.deleted: // its owners are gone already
		case listed[claim.id]:
			remains = true
		case claim.addon == addon, claim.descends:
			remains = true

			p.Put(claim.retained())
		}
	}

	return remains, err
}

// AddOrphaned adds to p the claims that outlast the objects which it prunes, such as those of a StatefulSet. They then enter
// the inventory, because nothing else would show whose they are. `running` has the objects of the release that p replaces.
// The plan's hash does not change.
func (c Claims) AddOrphaned(ctx context.Context, p *Plan, addon string, running []manifest.Object) error {
	listed := SelectObjects(p, func(Item) bool { return true })
	pruned := slices.DeleteFunc(slices.Clone(p.Items), func(item Item) bool { return item.Action != Prune && !item.Undecided })

	// An interrupted sync may have deleted a StatefulSet already.
	deleted := slices.DeleteFunc(slices.Clone(running), func(o manifest.Object) bool { return listed[o.ID()] || o.ID().GroupKind != statefulSetKind })

	claims, err := c.cascadeOf(&Plan{Items: pruned}).tracedClaims(ctx, deleted)

	for _, claim := range claims {
		isForeign := claim.addon != "" && claim.addon != addon
		if claim.descends && !claim.deleted && !isForeign && !listed[claim.id] {
			p.Put(claim.retained())
		}
	}

	return err
}

func (c claim) retained() Item {
	return Item{ID: c.id, Version: "v1", UID: c.uid, Action: Keep, Note: neverPruned(c.id)}
}

// tracedClaims returns the claims in c.namespaces and beside the rendered objects. A claim that has its name from one of
// the claimTemplates counts as a descendant, although a StatefulSet does not own its claims by default.
func (c *cascade) tracedClaims(ctx context.Context, rendered []manifest.Object) ([]claim, error) {
	for _, o := range rendered {
		if o.GetNamespace() != "" {
			c.namespaces.Insert(o.GetNamespace())
		}
	}

	claims, err := c.claims(ctx)
	if err != nil || len(claims) == 0 {
		return nil, err
	}

	templates, err := c.claimTemplates(ctx, rendered)
	if err != nil {
		return nil, err
	}

	for i, claim := range claims {
		claims[i].descends = claim.descends || templates.Has(claim.id.Namespace+"/"+strings.TrimRight(claim.id.Name, "0123456789"))
	}

	return claims, nil
}

// claimTemplates returns the names that the add-on's StatefulSets give their claims, as "shop/data-db-" for shop/data-db-0.
// It includes those that an operator has created for the add-on's objects, and rendered ones that no longer exist.
func (c *cascade) claimTemplates(ctx context.Context, rendered []manifest.Object) (sets.Set[string], error) {
	ctx = account.Unconfined(ctx)
	workloads := slices.DeleteFunc(slices.Clone(rendered), func(o manifest.Object) bool { return o.ID().GroupKind != statefulSetKind })

	for namespace := range c.namespaces {
		list, err := c.Client.Resource(appsv1.SchemeGroupVersion.WithResource("statefulsets")).Namespace(namespace).List(ctx, metav1.ListOptions{})
		if err != nil {
			return nil, fmt.Errorf("list StatefulSets: %w", err)
		}

		for _, live := range list.Items {
			effect, err := c.effectOn(ctx, &live)
			if err != nil {
				return nil, err
			}

			if effect.descends || c.planned[live.GetUID()] {
				workloads = append(workloads, manifest.Object{Unstructured: &live})
			}
		}
	}

	names := sets.New[string]()

	for _, o := range workloads {
		templates, _, _ := unstructured.NestedSlice(o.Object, "spec", "volumeClaimTemplates")
		for _, template := range templates {
			name, _ := pointer{"metadata", "name"}.get(template)
			names.Insert(fmt.Sprintf("%s/%v-%s-", o.GetNamespace(), name, o.GetName()))
		}
	}

	return names, nil
}

// checkUndecided returns an error if another add-on might take over an object. A prune can retain the object
// and check again later, but an uninstall has no later reconcile.
func (s *session) checkUndecided() error {
	for _, l := range s.leftovers {
		if l.taken.Slow {
			return fmt.Errorf("%s: %s: %w", l.ID, l.taken.Note, context.DeadlineExceeded)
		}

		if l.taken.Doubt {
			return fmt.Errorf("%s: %s", l.ID, l.taken.Note)
		}
	}

	return nil
}
