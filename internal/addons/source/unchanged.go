package source

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/Masterminds/semver/v3"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/manifest"
)

// This file records what the last render of each add-on in git has read. A prune must know the objects of every add-on
// on its branch, and can then skip rendering those that a commit has not changed.

// lastRender describes a render whose objects follow from inputs and reads alone.
type lastRender struct {
	inputs string
	reads  git.Reads
	owned  map[manifest.ID]bool
}

// OwnedIfUnchanged returns the objects that a owns by its last render in this process, if a render at the current commit
// would read the same spec, values, cluster APIs and files. It never waits for other renders. The result is shared.
//
// ok is false if the caller must render a. That render also reports any error.
func (s *Sources) OwnedIfUnchanged(ctx context.Context, a *addons.Addon) (owned map[manifest.ID]bool, ok bool) {
	stored, _ := s.lastRenders.Load(a.Name)

	last, known := stored.(lastRender)
	if !known || a.Spec.Source.Git == nil {
		return nil, false
	}

	in, err := s.read(ctx, a)
	if err == nil {
		in.capabilities, _, err = s.Cluster.Capabilities(ctx)
	}

	if err != nil || s.inputsDigest(a, in) != last.inputs {
		return nil, false
	}

	c, err := s.checkout(ctx, a.Spec.Source.Git, in.access)

	return last.owned, err == nil && last.reads.HoldFor(c.files)
}

// Forget frees what this process has recorded about a deleted add-on.
func (s *Sources) Forget(name string) {
	s.lastRenders.Delete(name)
	s.legacy.Delete(name)
}

// recordRender records a successful render. inputs is the inputsDigest from before it.
func (s *Sources) recordRender(a *addons.Addon, in *inputs, inputs string, r Rendered) {
	helm := a.Spec.Source.Helm
	mayChangeAlone := in.unpinned || len(r.Answers) > 0 || helm != nil && isRange(helm.Version)

	if len(in.reads) == 0 || mayChangeAlone {
		return
	}

	owned := map[manifest.ID]bool{}

	for _, o := range r.Set.Objects {
		owned[o.ID()] = owned[o.ID()] || !o.Shared
	}

	s.lastRenders.Store(a.Name, lastRender{inputs: inputs, reads: in.reads.Compact(), owned: owned})
}

// inputsDigest identifies what a render reads from the cluster, apart from a chart's lookups.
func (s *Sources) inputsDigest(a *addons.Addon, in *inputs) string {
	all, _ := json.Marshal([]any{a.UID, a.Spec, in.variables, in.capabilities}) // these types cannot fail
	for _, values := range in.texts {
		all = fmt.Appendf(all, "%t%q", values.missing == nil, values.text)
	}

	return s.Hash(all)
}

// isRange reports whether a chart's version may resolve to another one later.
func isRange(version string) bool {
	_, err := semver.StrictNewVersion(strings.TrimPrefix(version, "v"))

	return err != nil
}
