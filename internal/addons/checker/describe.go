package checker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"reflect"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/health"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/fetch"
)

// Version is one side of a change to a definition.
type Version struct {
	// File is nil if the add-on is not defined.
	File *checkout.File
	// Repository, if set, replaces the repository of the definition's git source.
	Repository fs.FS
}

// Proposal is an unmerged change to one add-on.
type Proposal struct {
	Before, After Version
	// Revision is that of the release that runs Before.
	Revision int
	// Uninstall is set if removing the definition also deletes its objects.
	Uninstall bool
}

// Description is what the sync after a merge would do.
type Description struct {
	// Unknown says what the description cannot show.
	Unknown []string
	// Retry is set if an outage has left it incomplete.
	Retry bool

	// These hold one entry on each line.
	destructive, settings, hooks, writes, notes string
	diff                                        string
	// inputs identifies what was rendered. Unlike the renders, it has no random values.
	inputs string
}

// Describe renders both sides of a proposal, and compares them. A failed render is part of the description.
func Describe(ctx context.Context, preview *source.Preview, p Proposal) *Description {
	c := &comparison{Proposal: p, preview: preview}
	// There is no working copy, and an empty Repo would select the current directory.
	c.tree = &tree{Check: &Check{Repo: os.DevNull}, version: &version{}, renderer: c.renderChild}

	c.compare(ctx)
	c.Unknown = slices.Concat(preview.Unknown, c.Unknown) // a missing input may explain a failed render

	return &c.Description
}

// ID changes with everything that the description depends on.
func (d *Description) ID() string {
	return fmt.Sprint(d.inputs, d.Unknown, d.destructive, d.settings, d.hooks, d.writes, d.notes)
}

// comparison holds the state of one call of Describe.
type comparison struct {
	Proposal
	Description

	preview *source.Preview
	tree    *tree
	// running is the render of Before, or nil.
	running *storage.Render
}

func (c *comparison) compare(ctx context.Context) {
	old := c.renderVersion(ctx, c.Before, func(a *addons.Addon) (source.Rendered, error) {
		r, err := c.preview.Running(ctx, a, c.Before.Repository, c.Revision)
		if err == nil {
			c.running = &r.Render
		}

		return r, err
	})
	if old != nil && old.Err != nil {
		c.miss("the definition on the branch does not render here, so deletions, replacements and hooks are unknown: %v", old.Err)
	}

	if c.After.File == nil {
		c.describeRemoval(ctx, old)
		return
	}

	var next source.Rendered

	a := c.renderVersion(ctx, c.After, func(a *addons.Addon) (_ source.Rendered, err error) {
		next, err = c.preview.Next(ctx, a, c.After.Repository, c.running)
		return next, errors.Join(err, health.ValidateChecks(a.Spec.HealthChecks))
	})

	switch certain := !c.Retry && len(c.preview.Unknown) == 0; {
	case a.Err != nil && certain:
		c.destructive = entry("refuse", "the whole change: %v", a.Err)
	case a.Err != nil:
		c.miss("the proposed definition does not render here, so its effect is unknown: %v", a.Err)
	default:
		c.settings = unrenderedChanges(old, a).text
		c.missLiveEffects(old, a)
		c.describeSync(ctx, old, a, next)
		c.hideGenerated(next.Render)
	}
}

// hideGenerated masks what depends on a generated secret in the diff. Both sides have the same secret, so it does not look random.
func (c *comparison) hideGenerated(next storage.Render) {
	var values [][]byte

	for _, k := range []*storage.Render{cmp.Or(c.running, &storage.Render{}), &next} {
		for _, o := range k.Set.Objects {
			values = append(values, mask.DerivedValues(o.GeneratedMarks)...)
		}

		for _, h := range k.Set.Hooks {
			values = append(values, mask.DerivedValues(h.GeneratedMarks)...)
		}
	}

	c.diff = mask.New(values).Text(c.diff)
}

// renderVersion returns nil if the add-on is not defined.
func (c *comparison) renderVersion(ctx context.Context, v Version, render func(*addons.Addon) (source.Rendered, error)) *addon {
	if v.File == nil {
		return nil
	}

	a := &addon{File: *v.File, placed: true}
	if a.Err == nil {
		var r source.Rendered

		r, a.Err = render(a.Definition.Addon())
		a.output = source.Output{Set: r.Set, Encrypted: r.Encrypted}
		a.installOnly = r.InstallOnly
		c.inputs += fmt.Sprintln(r.Content, r.Input, r.Release)
	}

	c.inputs += string(a.Text)
	c.Retry = c.Retry || errors.Is(a.Err, fetch.ErrTemporary) || ctx.Err() != nil

	return a
}

// renderChild renders an Addon that the definition on the branch contains.
func (c *comparison) renderChild(ctx context.Context, a *addon) (source.Output, error) {
	a.placed = true
	r, err := c.preview.Next(ctx, a.Definition.Addon(), nil, nil)

	return source.Output{Set: r.Set}, err
}

// missLiveEffects names the changed settings that act on live objects, which no render shows.
func (c *comparison) missLiveEffects(old, a *addon) {
	now := &a.Definition.Spec
	if old == nil && now.Adopt {
		c.miss("adopt is set: objects that exist already are taken over, and those that a Helm release has in addition may be pruned")
	}

	if old == nil || old.Err != nil {
		return
	}

	was := &old.Definition.Spec
	if now.Prune && !was.Prune {
		c.miss("prune is turned on: the sync also deletes the objects that earlier syncs have retained")
	}

	if !reflect.DeepEqual(liveSettings(old.Definition), liveSettings(a.Definition)) {
		c.miss("a setting changes how live objects are adopted, compared or written, so the sync may change further objects")
	}
}

func liveSettings(d *definition.Definition) addons.AddonSpec {
	s := &d.Spec

	return addons.AddonSpec{
		Adopt: s.Adopt, AllowAdoptChanges: s.AllowAdoptChanges, IgnoreDifferences: s.IgnoreDifferences, ProtectFrom: s.ProtectFrom,
		RemoveKubectlFields: s.RemoveKubectlFields, ServiceAccountRef: s.ServiceAccountRef,
	}
}

func (c *comparison) miss(format string, args ...any) {
	if message := fmt.Sprintf(format, args...); !slices.Contains(c.Unknown, message) {
		c.Unknown = append(c.Unknown, message)
	}
}
