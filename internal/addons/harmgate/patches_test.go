package harmgate_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/manifest"
)

// patched parses objects, written as Kind/name, and uses, written as "LIST TEXT TARGET MATCHED...". A patch has no target
// if TARGET starts with =.
func patched(objects string, uses ...string) harmgate.Patched {
	ids := func(names []string) (all []manifest.ID) {
		for _, name := range names {
			var id manifest.ID

			id.Kind, id.Name, _ = strings.Cut(name, "/")
			all = append(all, id)
		}

		return all
	}
	out := harmgate.Patched{Objects: ids(strings.Fields(objects))}

	for _, use := range uses {
		f := strings.Fields(use)
		out.Uses = append(out.Uses, harmgate.PatchUse{List: f[0], Text: f[1], Target: f[2], HasTarget: f[2][0] != '=', Matched: ids(f[3:])})
	}

	return out
}

func TestJudgePatches(t *testing.T) {
	const (
		noTarget = harmgate.ReasonNoTarget
		replaces = "it replaces a patch that matched"
		rendered = "it used to match an object that is still rendered"
		adds     = "it used to match, and the plan adds an object of that kind"
	)

	running := patched("Service/a Service/b", "l p a Service/a", "l n never")
	generated := patched("ConfigMap/a-2222222222 ConfigMap/b-2222222222", "l p a ConfigMap/a-2222222222")
	twice := patched("Service/a Service/b", "l p web Service/a", "l p web Service/b", "l p web")

	for name, test := range map[string]struct {
		running, next harmgate.Patched
		want          []string
	}{
		"no target at an install":      {harmgate.Patched{}, patched("Service/a", "l p =typo"), []string{noTarget}},
		"a target at an install":       {harmgate.Patched{}, patched("Service/a", "l p typo"), nil},
		"new without a target":         {running, patched("Service/a", "l p a Service/a", "l n =typo"), []string{noTarget}},
		"new with a target":            {running, patched("Service/a Service/c", "l q typo", "l n never", "l p a Service/a"), nil},
		"a mistyped target":            {running, patched("Service/b", "l p typo", "l n never"), []string{replaces}},
		"another text and target":      {running, patched("Service/a", "l q typo", "l n never"), []string{replaces}},
		"a patch in another list":      {running, patched("Service/a", "m q typo", "l n never"), nil},
		"removed beside an unmatched":  {running, patched("Service/a", "l n never"), nil},
		"removed beside an edited":     {running, patched("Service/a", "l n2 never"), nil},
		"removed beside a retargeted":  {running, patched("Service/a", "l n never2"), nil},
		"rewritten beside a new":       {running, patched("Service/a", "l q all Service/a", "l r typo"), nil},
		"still rendered":               {running, patched("Service/a", "l n never", "l p a"), []string{rendered}},
		"moved and still rendered":     {running, patched("Service/a", "m p a"), []string{rendered}},
		"a renamed object":             {running, patched("Service/b Service/c", "l p a", "l n never"), []string{adds}},
		"a removed object":             {running, patched("Service/b Pod/c", "l p a", "l n never"), nil},
		"removed, with an edited text": {running, patched("Service/b", "l q a"), nil},
		"removed, without a target":    {patched("Service/a", "l p =a Service/a"), patched("Pod/b", "l p =a"), nil},
		"another generator's output":   {generated, patched("ConfigMap/b-4444444444", "l p a"), nil},
		"its own generator's output":   {generated, patched("ConfigMap/a-4444444444", "l p a"), []string{rendered}},
		"reordered inclusions":         {twice, patched("Service/a Service/b", "l p web", "l p web Service/b", "l p web Service/a"), nil},
		"one inclusion loses a match":  {twice, patched("Service/a Service/b", "l p web", "l p web", "l p web Service/b"), []string{rendered}},
		"one loses its object":         {twice, patched("Service/a", "l p web", "l p web", "l p web Service/a"), nil},
	} {
		t.Run(name, func(t *testing.T) {
			test.next.Uses = harmgate.JudgePatches(test.running, test.next)

			var got []string

			for _, use := range test.next.Uses {
				if use.Verdict.Reason != "" {
					got = append(got, use.Verdict.Reason)
				}
			}

			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("reasons (-want +got):\n%s", diff)
			}

			// Once the render runs, reordering, editing texts and adding objects leave its findings as they are.
			later := harmgate.Patched{Objects: append(patched("Service/new").Objects, test.next.Objects...)}

			for _, use := range slices.Backward(test.next.Uses) {
				use.Text += " edited"
				use.Verdict = harmgate.Verdict{}
				later.Uses = append(later.Uses, use)
			}

			if diff := cmp.Diff(harmgate.PatchFindings(test.next.Uses), harmgate.PatchFindings(harmgate.JudgePatches(test.next, later))); diff != "" {
				t.Errorf("findings of a later render (-want +got):\n%s", diff)
			}
		})
	}
}
