package plan

import (
	"context"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	"example.com/fairlead/internal/addons/manifest"
)

// Others answers questions about the other add-ons that share objects with this one.
type Others interface {
	// Holds reports whether the named add-on still owns an object that carries its label.
	Holds(ctx context.Context, addon string, id manifest.ID, uid types.UID) (Hold, error)
	// Takes reports whether another add-on takes over an object that this add-on would delete.
	Takes(ctx context.Context, id manifest.ID) (Taking, error)
}

// Taking describes the takeover of an object by another add-on. It is zero if there is none.
type Taking struct {
	// Note is a message for Item.Note that names the other add-on.
	Note string
	// Doubt is set if the takeover is uncertain, because the other add-on's desired objects are not known yet.
	Doubt bool
	// Slow means that the cause of Doubt is a timeout while rendering the other add-on, so a retry may help.
	Slow bool
	// Overdue is set if the prune has stopped waiting for an add-on that still cannot be rendered. It names that add-on,
	// and gives the remedy.
	Overdue string
}

// Hold says whether an add-on still owns an object that carries its label.
type Hold int

const (
	// Held means that the add-on owns the object.
	Held Hold = iota
	// HandedOver means that the add-on lets others take the object over. There are two cases:
	//   - The add-on no longer renders the object, but still has it in its inventory (the list of applied objects).
	//   - The add-on only needs the object to exist (see Item.Shared).
	HandedOver
	// Left means that only the label remains: the add-on no longer exists, or it neither renders the object nor
	// has it in its inventory.
	Left
	// Bundled means that the add-on owns a CRD only through a chart's crds folder. A folder or a template may take it over.
	Bundled
)

const addonOwnerPrefix = "the add-on "

// OwnerOf returns the value of Item.Owner for an object that addon owns.
func OwnerOf(addon string) string { return addonOwnerPrefix + addon }

// IsAddon reports whether an Item.Owner names an add-on.
func IsAddon(owner string) bool { return strings.HasPrefix(owner, addonOwnerPrefix) }

// hold asks s.Others whether another add-on still owns the object t. `label` is that add-on's name, taken from the
// live object's add-on label.
func (s *session) hold(ctx context.Context, label string, t *target) (Hold, error) {
	if s.Others == nil {
		return Held, nil
	}
	h, err := s.Others.Holds(ctx, label, t.id, t.live.GetUID())
	if err != nil {
		return Held, fmt.Errorf("check whether the add-on %s still has it: %w", label, err)
	}
	return h, nil
}

// checkTakeover records whether another add-on takes over l, an object that is no longer rendered. It checks only
// objects that would otherwise be deleted.
func (s *session) checkTakeover(ctx context.Context, l *leftover) error {
	if s.Others == nil || l.live == nil || s.disownReason(l) != "" || s.retainReason(l) != "" {
		return nil
	}
	var err error
	if l.taken, err = s.Others.Takes(ctx, l.ID); err != nil {
		return fmt.Errorf("check whether another add-on takes it over: %w", err)
	}
	return nil
}
