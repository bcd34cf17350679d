package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/pkg/text"
)

const (
	stateSafe    = "safe"
	stateUnsafe  = "unsafe"
	stateUnknown = "unknown"
	stateLost    = "lost"
)

// These patterns match the lines that app.origin writes.
var (
	originLine  = regexp.MustCompile(`(?m)^# (Imported from|Deployed by) (Helm release|\w+) ([^\s/]+)/(\S+)\.\r?$`)
	clusterLine = regexp.MustCompile(`(?m)^# For the cluster `)
)

// subject is an app to verify. It may have been deleted.
type subject struct {
	ref
	// ancestors deploy or deployed the app. releases are the Helm releases that may be left of it.
	ancestors, releases []ref
	// target is the namespace that the app deploys to, if that is known and in this cluster.
	target string
	// addon is the add-on that replaces the app, if its definition was read.
	addon string
}

func (s subject) namespaceRef() ref { return ref{kindNamespace, "", s.target} }

// origin returns the first comment lines of the app's definitions. After the hand-over they are the only record
// of where an add-on came from, so --verify reads them.
func (a *app) origin() string {
	lines := []string{comment("Imported from %s.", a)}
	if a.object.Unstructured == nil || a.object.GetUID() == "" { // not from a cluster
		return lines[0] + "\n"
	}
	for _, d := range slices.Backward(withAncestors(a)) {
		if d.mergedInto == a {
			lines = append(lines, comment("Imported from %s.", d))
		} else if d != a {
			lines = append(lines, comment("Deployed by %s.", d))
		}
	}
	if a.cluster != "" {
		lines = append(lines, comment("For the cluster %s.", a.cluster))
	}
	return strings.Join(lines, "\n") + "\n"
}

// Verify reports for each app whether Argo CD, Flux or Helm can still sync or delete it. It fails unless all are safe,
// and no add-on has lost an object.
func (o *Options) Verify(ctx context.Context, w io.Writer) error {
	if len(o.Files) > 0 {
		return errors.New("--verify reads the running cluster; omit -f")
	}

	im := &importer{Options: o, expansion: expansionBudget()}
	if err := im.connect(); err != nil {
		return err
	}
	if err := im.live.read(ctx); err != nil {
		return err
	}
	subjects, err := im.subjects()
	if err != nil {
		return err
	}
	return im.verifySubjects(ctx, w, subjects)
}

func (im *importer) verifySubjects(ctx context.Context, w io.Writer, subjects []subject) error {
	verified, addonNames := map[ref]bool{}, map[string]bool{}
	for _, s := range subjects {
		verified[s.ref] = true
		if s.addon != "" {
			addonNames[s.addon] = true
		}
		if err := im.live.readObject(ctx, s.namespaceRef()); err != nil {
			return err
		}
	}
	var b strings.Builder
	counts := map[string]int{}
	for _, s := range subjects {
		state, reason := im.live.judge(s)
		if hazard := im.namespaceHazard(s, verified); hazard != "" && state == stateSafe {
			state, reason = stateUnsafe, hazard
		}
		counts[state]++
		_, _ = fmt.Fprintf(&b, "%-8s %s: %s\n", state, s.ref, reason)
	}
	lost, err := im.live.verifyAddons(ctx, &b, addonNames)
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintf(&b, "\n%d safe, %d unsafe, %d unknown\n", counts[stateSafe], counts[stateUnsafe], counts[stateUnknown])

	switch _, err := io.WriteString(w, text.Printable(b.String())); {
	case err != nil:
		return err
	case lost > 0:
		return errors.New("adopted objects were deleted or recreated")
	case counts[stateSafe] < len(subjects):
		return errors.New("the hand-over is not complete")
	}
	return nil
}

// subjects returns the apps whose definitions are in --out, or without that flag all apps that the cluster has or
// that a parent lists. Names narrow them to those apps and their descendants.
func (im *importer) subjects() (all []subject, err error) {
	if im.Out == "" {
		all = im.live.subjects()
	} else if all, err = definedSubjects(im.Out); err != nil {
		return nil, err
	}
	for _, name := range im.names {
		if !slices.ContainsFunc(all, func(s subject) bool {
			return s.is(name) || slices.ContainsFunc(s.ancestors, func(r ref) bool { return r.is(name) })
		}) {
			return nil, fmt.Errorf("no app is named %s; for one that is already deleted, pass the directory of its definition as --%s", name, FlagOut)
		}
	}
	return slices.DeleteFunc(all, func(s subject) bool { return !im.named(s.ref) && !slices.ContainsFunc(s.ancestors, im.named) }), nil
}

func (l *live) subjects() (all []subject) {
	add := func(r ref, ancestors []*app) {
		s := subject{ref: r}
		for _, d := range withAncestors(ancestors...) {
			s.ancestors = append(s.ancestors, d.ref)
		}
		all = append(all, s)
	}
	for _, a := range l.apps {
		if a.kind != kindApplicationSet && !a.isOperator() {
			add(a.ref, a.deployers)
		}
	}
	for _, r := range slices.SortedFunc(maps.Keys(l.listedBy), func(a, b ref) int { return cmp.Compare(a.String(), b.String()) }) {
		if appGroups[r.kind] != "" && !l.has(r) {
			add(r, l.listedBy[r])
		}
	}
	return all
}

func definedSubjects(dir string) (all []subject, err error) {
	err = filepath.WalkDir(dir, func(file string, entry fs.DirEntry, err error) error {
		if extension := filepath.Ext(file); err != nil || entry.IsDir() || extension != ".yaml" && extension != ".yml" {
			return err
		}
		text, err := os.ReadFile(file) // #nosec G304 G122 -- in the output directory
		if err != nil || !originLine.Match(text) {
			return err
		}
		subjects, err := subjectsOf(file, text)
		all = append(all, subjects...)
		return err
	})
	if err == nil && len(all) == 0 {
		err = fmt.Errorf("no definition in %s has the comment \"Imported from\"; omit --%s to verify every app in the cluster", dir, FlagOut)
	}
	return all, err
}

func subjectsOf(file string, text []byte) (all []subject, err error) {
	d, err := definition.Parse(file, text)
	if err != nil {
		return nil, err
	}
	var common subject
	if !clusterLine.Match(text) {
		common.target = d.Spec.Namespace
	}
	var imported []ref
	for _, line := range originLine.FindAllStringSubmatch(string(text), -1) {
		if r := (ref{line[2], line[3], line[4]}); line[1] == "Imported from" {
			imported = append(imported, r)
		} else {
			common.ancestors = append(common.ancestors, r)
		}
	}
	for _, r := range imported {
		s := subject{ref: r, ancestors: common.ancestors, target: common.target, addon: d.Name}
		if r.kind == kindHelmRelease { // Helm's records may outlive it, in its own namespace or in the target
			name := cmp.Or(d.Spec.ReleaseName, d.Name)
			s.releases = []ref{{kindRelease, r.namespace, name}, {kindRelease, d.Spec.Namespace, name}}
		}
		all = append(all, s)
	}
	return all, nil
}

// judge returns the state of an app, with the reason.
func (l *live) judge(s subject) (state, reason string) {
	if a := l.byRef[s.ref]; a != nil {
		if why := a.unpaused(); why != "" {
			return stateUnsafe, "it can still be synced or uninstalled: " + why
		}
		return l.judgeAncestors(a, "undo its pause", "it is paused")
	}
	if l.unserved[s.kind] && !l.has(s.namespaceRef()) {
		return stateUnknown, "this cluster has no such kind; verify in the cluster that the app was imported from"
	}
	for _, release := range s.releases {
		if l.byRef[release] != nil {
			return stateUnsafe, release.String() + " still has its records, so helm uninstall can delete it"
		}
	}
	return l.judgeDeleted(s)
}

// judgeDeleted looks for a parent that still lists the app, or a deleted ancestor of it. That parent creates it again
// at its next sync.
func (l *live) judgeDeleted(s subject) (state, reason string) {
	reason = "it is deleted"
	for _, r := range append([]ref{s.ref}, s.ancestors...) {
		if l.has(r) {
			continue
		}
		for _, parent := range l.listedBy[r] {
			if parent.kind == kindApplicationSet || parent.unpaused() != "" {
				return stateUnsafe, fmt.Sprintf("%s still lists %s, and can create it again", parent, r)
			}
			paused := fmt.Sprintf("it is deleted, but the paused %s still lists %s; remove that from its source before resuming it", parent, r)
			if state, reason = l.judgeAncestors(parent, "resume "+parent.String(), paused); state != stateSafe {
				return state, reason
			}
		}
	}
	return stateSafe, reason
}

// judgeAncestors checks that nothing above a paused app can resume it.
func (l *live) judgeAncestors(a *app, hazard, safe string) (state, reason string) {
	if a.pinned() {
		return stateSafe, safe + ", and its parents skip it"
	}
	for _, d := range slices.Backward(withAncestors(a)) {
		if stranger := l.strangerOf(d); stranger != "" {
			return stateUnknown, fmt.Sprintf("%s is managed by %s, which may %s", d, stranger, hazard)
		}
		if why := d.unpaused(); why != "" {
			return stateUnsafe, fmt.Sprintf("%s can %s: %s", d, hazard, why)
		}
	}
	return stateSafe, safe
}

// namespaceHazard names an app that stays with the old tool and can prune the subject's Namespace, or returns "".
func (im *importer) namespaceHazard(s subject, verified map[ref]bool) string {
	namespace, found := im.live.objects[s.namespaceRef()]
	for _, holder := range im.live.listedBy[s.namespaceRef()] {
		key, values, _ := strings.Cut(keepAnnotations[holder.kind], "=")
		lacks := func(value string) bool {
			return !strings.Contains(strings.ToLower(namespace.GetAnnotations()[key]), strings.ToLower(value))
		}
		if found && !verified[holder.ref] && slices.ContainsFunc(strings.Split(values, ","), lacks) {
			return fmt.Sprintf("%s can delete its Namespace; run: %s", holder, im.keep(holder, "", "namespace/"+s.target))
		}
	}
	return ""
}

func (l *live) has(r ref) bool { return l.byRef[r] != nil || l.objects[r].Unstructured != nil }
