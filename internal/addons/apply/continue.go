package apply

import (
	"errors"
	"slices"
	"strings"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
)

// continuesAfter reports whether the later stages are applied although these writes failed.
//
// Like `helm upgrade`, a sync continues after a failed update, and stops at a failed creation, because later objects
// may need that one. Unlike Helm, it also continues if an unavailable webhook failed the creation: a later object may
// be what repairs the webhook.
func (a *Applier) continuesAfter(refused plan.Errors, items map[manifest.ID]plan.Item) bool {
	return a.Installs || !slices.ContainsFunc(refused, func(e *plan.ObjectError) bool {
		action := items[e.ID].Action
		return action != plan.Update && action != plan.Unchanged && !strings.Contains(e.Error(), "failed calling webhook")
	})
}

// deletes reports whether writing item first deletes it or another object.
func deletes(item plan.Item) bool { return item.Action == plan.Replace || len(item.After) > 0 }

// completed returns the objects of a stage that did not fail.
func completed(stage []manifest.Object, done []Done) []manifest.Object {
	ids := map[manifest.ID]bool{}
	for _, d := range done {
		ids[d.ID] = true
	}
	return slices.DeleteFunc(slices.Clone(stage), func(o manifest.Object) bool { return !ids[o.ID()] })
}

// withEarlier adds the failures of earlier stages to err, which may be nil. errors.As finds them together with those
// in err.
func withEarlier(earlier plan.Errors, err error) error {
	if len(earlier) == 0 {
		return err
	}
	var last plan.Errors
	if !errors.As(err, &last) {
		return errors.Join(earlier, err)
	}
	earlier = append(earlier, last...)
	if moved, ok := errors.AsType[*MovedError](err); ok {
		return errors.Join(moved, earlier)
	}
	return earlier
}
