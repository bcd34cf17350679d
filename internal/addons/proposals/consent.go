package proposals

import (
	"bytes"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	yaml3 "go.yaml.in/yaml/v3"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/pkg/fileutil"
)

// This file edits allowAdoptChanges in a definition with the field clusters. The flag is a person's consent to one
// cluster's diff, so it goes into an override for that cluster.

const fieldConsent, fieldOverrides = "allowAdoptChanges", "overrides"

// maxBrackets bounds the candidates for a list in flow style, each of which is a copy of the file.
const maxBrackets = 32

var (
	// outsideList matches a line that may follow the last item of a top-level list without belonging to it.
	outsideList = regexp.MustCompile(`^(\s*$|#|---|\.\.\.)`)
	// listEnd matches the end of a list of maps in flow style, from the last character before the closing bracket.
	listEnd = regexp.MustCompile(`[\[},](\s|#.*\n)*\]`)
)

// setFlagsWithConsent is like setFlags, but sets flags.AllowAdoptChanges for this cluster alone.
func (t *target) setFlagsWithConsent(flags request.Flags) (edit, error) {
	if !t.isHere() {
		return edit{}, fmt.Errorf("%w: %s does not select %s; set %s in the cluster that adopts the add-on", request.ErrInvalid, t.file, t.tip.Cluster, fieldConsent)
	}

	shared := flags
	shared.AllowAdoptChanges = nil

	next, err := setFlags(t.text, shared)
	if err != nil {
		return edit{}, err
	}

	next.body += fmt.Sprintf("Set %s to %t in %s.\n", fieldConsent, *flags.AllowAdoptChanges, t.tip.Cluster)

	next.text, err = t.setConsent(next.text, t.tip.Cluster, *flags.AllowAdoptChanges)
	if err != nil {
		return edit{}, fmt.Errorf("%w: %w", request.ErrInvalid, err)
	}

	return next, nil
}

// restore returns the edit that rolls back to a revision. No cluster gains a consent by it.
func (t *target) restore(rev api.Revision) (edit, error) {
	next := edit{text: []byte(rev.YAML), verb: "roll back", body: "Restore the definition from " + rev.Commit + ".\n"}
	restored := t.resolved(next.text)

	err := t.checkSameTargets(next.text)
	if err != nil || restored.Invalid() || !restored.NeedsCluster() {
		return next, err
	}

	next.text, err = t.withoutNewConsent(next.text)
	if err != nil {
		return edit{}, fmt.Errorf("%w: %w", request.ErrInvalid, err)
	}

	if string(next.text) != rev.YAML {
		next.body += "Do not restore " + fieldConsent + " in the clusters that no longer have it.\n"
	}

	return next, nil
}

// withoutNewConsent withdraws each consent of a text that the target's current text lacks.
func (t *target) withoutNewConsent(text []byte) (_ []byte, err error) {
	// A missing or broken definition has nothing to compare with, so its repair retains a flag that is meant for all clusters.
	current := t.resolved(t.text)
	if isRepair := t.text == nil || current.Invalid(); isRepair && hasSharedConsent(text) {
		return text, nil
	}

	// The top-level flag would also reach the clusters that are added later.
	if !hasSharedConsent(t.text) {
		text, err = setFlag(text, fieldConsent, false)
	}

	for _, c := range checkout.ReadClusters(t.tip.FS, t.tip.ClustersFile).All {
		if err == nil && !t.hasConsent(t.text, c.Name) {
			text, err = t.setConsent(text, c.Name, false)
		}
	}

	return text, err
}

// setConsent returns a text in which one cluster has the given allowAdoptChanges, and the others are unchanged.
func (t *target) setConsent(text []byte, cluster string, value bool) ([]byte, error) {
	if t.hasConsent(text, cluster) == value {
		return text, nil
	}

	var want map[string]any
	if err := fileutil.ConfigYAML.Unmarshal(text, &want); err != nil {
		return nil, err
	}

	overrides, _ := want[fieldOverrides].([]any)
	consent := func(value bool) any { return map[string]any{fieldClusters: []any{cluster}, fieldConsent: value} }

	// Reuse the cluster's own override, unless a later one takes precedence over it.
	for i, o := range slices.Backward(overrides) {
		if reflect.DeepEqual(o, consent(!value)) {
			want[fieldOverrides] = slices.Replace(slices.Clone(overrides), i, i+1, consent(value))

			reused, err := firstThatParsesTo(want, fieldConsent, replacements(text, fieldConsent, strconv.FormatBool(value)))
			if err == nil && t.hasConsent(reused, cluster) == value {
				return reused, nil
			}
		}
	}

	_, hasField := want[fieldOverrides]
	want[fieldOverrides] = append(overrides, consent(value))
	item := fmt.Sprintf("{%s: %s, %s: %t}", fieldClusters, selectorOf(cluster), fieldConsent, value)

	if hasField {
		return firstThatParsesTo(want, fieldConsent, withOverride(text, item))
	}

	var candidates [][]byte
	for _, withField := range insertions(text, fieldOverrides, "") {
		candidates = append(candidates, withOverride(withField, item)...)
	}

	return firstThatParsesTo(want, fieldConsent, candidates)
}

// hasConsent reports whether a version of the target's file sets allowAdoptChanges in a cluster.
func (t *target) hasConsent(text []byte, cluster string) bool {
	// A rollback asks for every cluster, and most definitions need not be resolved for the answer.
	if !bytes.Contains(text, []byte(fieldConsent)) {
		return false
	}

	f := checkout.Scope{Cluster: cluster, ClustersFile: t.tip.ClustersFile}.Resolve(t.tip.FS, t.file, text)

	return f.Err == nil && f.Definition.Spec.AllowAdoptChanges
}

// hasSharedConsent reports whether a text sets allowAdoptChanges at its top level.
func hasSharedConsent(text []byte) bool {
	var fields map[string]any
	return fileutil.ConfigYAML.Unmarshal(text, &fields) == nil && fields[fieldConsent] == true
}

// withOverride returns candidate texts that add an item to the end of the field overrides, in each style of YAML.
func withOverride(text []byte, item string) (candidates [][]byte) {
	var doc yaml3.Node
	if fileutil.ConfigYAML.Read(text).UnmarshalV3(&doc) != nil {
		return nil
	}

	entries := doc.Content[0].Content
	lines := slices.Collect(bytes.Lines(text))

	for i := 0; i < len(entries); i += 2 {
		if entries[i].Value != fieldOverrides {
			continue
		}

		// The list ends before the next key, and before the comments and blank lines that precede that key.
		next := len(lines)
		if i+2 < len(entries) {
			next = min(entries[i+2].Line-1, next)
		}

		end := next
		for end > entries[i].Line && outsideList.Match(lines[end-1]) {
			end--
		}

		indent := entries[i].Column + 1
		if list := entries[i+1]; len(list.Content) > 0 {
			indent = list.Column - 1
		}

		// A block scalar may own those blank lines, so the position before the next key is a candidate too.
		for _, at := range []int{end, next} {
			newline := newlineOf(text)
			head := bytes.TrimSuffix(slices.Concat(lines[:at]...), newline)
			line := []byte(strings.Repeat(" ", indent) + "- " + item)
			candidates = append(candidates, slices.Concat(head, newline, line, newline, slices.Concat(lines[at:]...)))
		}
	}

	return slices.Concat(candidates, replacements(text, fieldOverrides, "["+item+"]"), withFlowItem(text, item))
}

// withFlowItem returns candidate texts that add an item before one of the closing brackets after the key overrides.
func withFlowItem(text []byte, item string) (candidates [][]byte) {
	start := max(bytes.Index(text, []byte(fieldOverrides)), 0)

	for _, m := range listEnd.FindAllIndex(text[start:], maxBrackets) {
		at := start + m[0] + 1
		for _, separator := range []string{", ", ""} { // an empty list needs none, and neither does a trailing comma
			candidates = append(candidates, slices.Concat(text[:at], []byte(separator+item), text[at:]))
		}
	}

	return candidates
}
