package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
)

// MovedError reports objects that changed after the plan was reviewed. None of them was written.
type MovedError struct {
	// Items are the replanned items, sorted by ID.
	Items   []plan.Item
	planned []plan.Item
}

func (e *MovedError) Error() string {
	texts := make([]string, len(e.Items))
	for i, now := range e.Items {
		texts[i] = difference(e.planned[i], now)
	}
	return "the cluster changed since the plan was made; review it again: " + strings.Join(texts, "; ")
}

func difference(was, now plan.Item) string {
	switch {
	case now.Deferred:
		return "the kind of " + now.ID.String() + " is now served, and its scope changes the object's namespace"
	case was.UID != now.UID && was.UID != "" && now.UID != "":
		return now.ID.String() + " was deleted and recreated"
	case was.Action != now.Action:
		return fmt.Sprintf("%s would now be %s instead of %s", now.ID, pastTense(now.Action), pastTense(was.Action))
	}
	return now.ID.String() + " was modified in fields that the plan changes"
}

// pastTense returns an action's past participle, such as "created".
func pastTense(a plan.Action) string {
	switch a {
	case plan.Keep:
		return "kept"
	case plan.Unchanged:
		return "left unchanged"
	}
	return strings.TrimSuffix(string(a), "e") + "ed"
}

// changedError reports one object that changed after planning.
type changedError struct{ planned, fresh plan.Item }

func (changed *changedError) Error() string { return difference(changed.planned, changed.fresh) }

// failures collects the errors of several objects.
type failures struct {
	changed []*changedError
	other   plan.Errors
}

func (f *failures) add(id manifest.ID, err error) {
	var changed *changedError
	var one *plan.ObjectError
	var several plan.Errors
	switch {
	case errors.As(err, &changed):
		f.changed = append(f.changed, changed)
	case errors.As(err, &several):
		f.other = append(f.other, several...)
	case errors.As(err, &one):
		f.other = append(f.other, one)
	default:
		f.other = append(f.other, &plan.ObjectError{ID: id, Err: err})
	}
}

func (f *failures) err(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("apply: %w", err)
	}
	slices.SortFunc(f.changed, func(a, b *changedError) int { return cmp.Compare(a.fresh.ID.String(), b.fresh.ID.String()) })
	slices.SortFunc(f.other, func(a, b *plan.ObjectError) int { return cmp.Compare(a.ID.String(), b.ID.String()) })
	var all []error
	if len(f.changed) > 0 {
		e := &MovedError{}
		for _, changed := range f.changed {
			e.Items, e.planned = append(e.Items, changed.fresh), append(e.planned, changed.planned)
		}
		all = append(all, e)
	}
	if len(f.other) > 0 {
		all = append(all, f.other)
	}
	return errors.Join(all...)
}
