package storage

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/render"
)

// Render is the output of rendering an add-on's source once.
type Render struct {
	// Revision is for display. It is the chart's name and version, such as longhorn-1.10.2, or a git commit.
	Revision string
	// Version and Digest identify the exact source.
	Version, Digest string
	// Content is a hash that identifies the desired objects and hooks.
	Content string
	// Input is the digest of a chart's render inputs; for a folder of manifests, it identifies the folder.
	// Answers are the results of the chart's calls to Helm's lookup function.
	Input   render.Digest
	Answers []render.Answer
	// Set is ready to apply: its objects have their namespaces and the add-on's label.
	Set manifest.Set
	// Release is zero for a folder of manifests, and for a chart rendered by Fairlead 0.1.0.
	Release Release
	// Own records which of the add-on's own objects and APIs existed when the Helm release was first rendered.
	Own Own
	// Warnings concern the render as a whole, such as a patch that matches nothing.
	Warnings []string
	// Findings are the harm in the render's inputs, such as an undefined variable. Once the render is applied, a later
	// one with the same findings needs no approval for them, except for those in Unaccepted.
	Findings []harmgate.Finding
	// Unaccepted has the Findings that applying this render does not accept, because they came with a plan without changes.
	Unaccepted []harmgate.Finding
	// PatchUses say what each patch has matched. It is nil in a render of 0.13.0 or earlier.
	PatchUses []harmgate.PatchUse
	// Patches is set only in a render of 0.13.0. It has hashes of the patches that matched an object.
	Patches []string
	// Unpatched is the chart's raw output, encoded. It does not have the changes that the Addon's options make,
	// such as patches. It is nil if that output can be recovered from Set, and for a folder of manifests.
	Unpatched []byte
	// Followed lists the fields that were changed in the cluster and then copied into Set, so that drift correction
	// does not revert them. These are changes that `helm upgrade` would also preserve. See source.Sources.Follow.
	Followed []render.Field
	// Uncertain names the randomly generated values, such as passwords, that could not safely be copied from the
	// previous render. Applying this render regenerates them.
	Uncertain string
	// Rules is the version of the rules by which values were substituted, decrypted and merged. It is 0 if Fairlead
	// 0.3.0 or earlier made the render.
	Rules int
	// Corrects names the fields that would be different under the rules of the render that this one replaces.
	Corrects string
	// Tests is the encoded set of the test hooks, for when the source has changed before they run. It is nil unless
	// spec.test was set.
	Tests []byte
	// SucceededHooks is set if the render fixes an unfinished install that has begun to write. It has the pre-install hooks
	// that succeeded before the fix, and maps the hash of each manifest to the object's ID.
	SucceededHooks map[string]string
	// Patterns says how the chart made its random values, so that the next render can tell whether it changes that. For each
	// random field it has the text with stand-ins; see render.Replay. It is nil if that is unknown, as in a render of 0.12.0.
	Patterns map[string]string
	// Lost names the fields whose generated values this render does not retain from the running release.
	Lost []string
	// ValueKeys maps a keyed digest of each of the chart's merged values, with its path, to the name to show for it, such as
	// image.tag. It is nil if that is unknown, as for a folder of manifests or a render of 0.12.0. Content does not cover it.
	ValueKeys map[string]string
	// Variables names the variables that substitution looked up. It is nil without spec.substitute, and if that is unknown,
	// as in a render of 0.12.0. Content does not cover it.
	Variables []string
	// InstallOnly has the add-on's generated Secrets that Set lacks, but that the chart would render at a first install.
	// Content does not cover it. A render of 0.13.0 or earlier has none.
	InstallOnly []manifest.ID
	// Recipes is not used. It is retained so that a render of 0.12.0 keeps its digest.
	Recipes map[string]string
}

// Needed returns plan.Request.Needed.
func (r Render) Needed() map[manifest.ID]string {
	needed := plan.Required(r.Set)
	for _, id := range r.InstallOnly {
		needed[id] = "the chart may generate it only at a first install"
	}

	return needed
}

// Release is the Helm release that a chart was rendered as.
type Release struct {
	Name      string `json:"name"`
	Namespace string `json:"namespace"`
	Revision  int    `json:"revision"`
	Upgrade   bool   `json:"upgrade,omitempty"`
	// Adopts is set if the add-on takes over a release that Helm itself installed. It is the revision that Helm's
	// release record had at that point.
	Adopts int `json:"adopts,omitempty"`
}

// Own records what the templates saw of the release's own objects and APIs when the release was first rendered.
// Applying the release creates those objects and APIs, so a chart that checks for them could render differently
// afterwards. To prevent that, later renders of the release are given this record instead of the live state.
type Own struct {
	Lookups []OwnLookup `json:"lookups,omitempty"`
	// APIs reports, for each API that the release defines, whether the cluster served it.
	APIs map[string]bool `json:"apis,omitempty"`
}

// OwnLookup records one call to Helm's lookup function. Of the objects that the call returned, it holds only
// those that belong to the add-on.
type OwnLookup struct {
	Question render.Question              `json:"question"`
	Objects  []*unstructured.Unstructured `json:"objects,omitempty"`
}

// Plan is a stored plan, with the digests of its inputs.
type Plan struct {
	plan.Plan

	// Render is the digest of the planned render.
	Render Digest `json:"render"`
	// Previous is the digest of the inventory that the plan is based on.
	Previous Digest `json:"previous,omitempty"`
	// Made is when the plan was computed.
	Made time.Time `json:"made,omitzero"`
	// HealthChecks judge the upgrade if an edit makes those of the spec invalid.
	HealthChecks []addons.HealthCheck `json:"healthChecks,omitempty"`
}

// Inventory lists the add-on's objects in the cluster. An object is added to the list before it is first applied,
// and has no UID at that point. So an entry without a UID may or may not exist in the cluster.
type Inventory []plan.Owned

// Store reads and writes the renders, plans and inventories of add-ons.
type Store struct{ *Blobs }

// storedRender is the serialized form of a Render.
type storedRender struct {
	Revision string          `json:"revision,omitempty"`
	Version  string          `json:"version,omitempty"`
	Digest   string          `json:"digest,omitempty"`
	Content  string          `json:"content"`
	Input    render.Digest   `json:"input,omitzero"`
	Answers  []render.Answer `json:"answers,omitempty"`
	Set      json.RawMessage `json:"set"`
	Release  Release         `json:"release,omitzero"`
	Own      Own             `json:"own,omitzero"`
	Warnings []string        `json:"warnings,omitempty"`

	Findings []harmgate.Finding `json:"findings,omitempty"`
	Patches  []string           `json:"patches,omitzero"`

	Unaccepted []harmgate.Finding  `json:"unaccepted,omitempty"`
	PatchUses  []harmgate.PatchUse `json:"patchUses,omitzero"`

	Unpatched json.RawMessage `json:"unpatched,omitempty"`
	Followed  []render.Field  `json:"followed,omitempty"`
	Uncertain string          `json:"uncertain,omitempty"`
	Rules     int             `json:"rules,omitempty"`
	Corrects  string          `json:"corrects,omitempty"`
	Tests     json.RawMessage `json:"tests,omitempty"`

	InstallOnly []manifest.ID `json:"installOnly,omitempty"`

	SucceededHooks map[string]string `json:"succeededHooks,omitempty"`
	Recipes        map[string]string `json:"recipes,omitzero"`
	Patterns       map[string]string `json:"patterns,omitzero"`
	Lost           []string          `json:"lost,omitempty"`
	ValueKeys      map[string]string `json:"valueKeys,omitzero"`
	Variables      []string          `json:"variables,omitzero"`
}

// PutRender stores a render and returns its digest.
func (s Store) PutRender(ctx context.Context, addon string, r Render) (Digest, error) {
	stored, err := r.stored()
	if err != nil {
		return "", err
	}

	return s.put(ctx, addon, KindRender, stored)
}

// RenderDigest returns the digest that PutRender would return, without storing r.
func (s Store) RenderDigest(addon string, r Render) (Digest, error) {
	stored, err := r.stored()
	if err != nil {
		return "", err
	}

	return s.digest(addon, KindRender, stored)
}

func (r Render) stored() (storedRender, error) {
	set, err := manifest.Encode(r.Set)
	return storedRender{
		Revision: r.Revision, Version: r.Version, Digest: r.Digest, Content: r.Content, Input: r.Input, Answers: r.Answers, Set: set,
		Unaccepted: r.Unaccepted, PatchUses: r.PatchUses, InstallOnly: r.InstallOnly,
		Release: r.Release, Own: r.Own, Warnings: r.Warnings, Unpatched: r.Unpatched, Followed: r.Followed, Uncertain: r.Uncertain,
		Rules: r.Rules, Corrects: r.Corrects, Tests: r.Tests, SucceededHooks: r.SucceededHooks, Recipes: r.Recipes,
		Findings: r.Findings, Patches: r.Patches, Patterns: r.Patterns, Lost: r.Lost, ValueKeys: r.ValueKeys, Variables: r.Variables,
	}, err
}

// Render reads a stored render.
func (s Store) Render(ctx context.Context, addon string, d Digest) (Render, error) {
	var stored storedRender
	if err := s.get(ctx, addon, KindRender, d, &stored); err != nil {
		return Render{}, err
	}
	set, err := manifest.Decode(stored.Set)
	if err != nil {
		return Render{}, err
	}
	return Render{
		Revision: stored.Revision, Version: stored.Version, Digest: stored.Digest, Content: stored.Content,
		Unaccepted: stored.Unaccepted, PatchUses: stored.PatchUses, InstallOnly: stored.InstallOnly,
		Input: stored.Input, Answers: stored.Answers, Set: set, Release: stored.Release, Own: stored.Own, Warnings: stored.Warnings,
		Unpatched: stored.Unpatched, Followed: stored.Followed, Uncertain: stored.Uncertain, Rules: stored.Rules, Corrects: stored.Corrects, Tests: stored.Tests,
		SucceededHooks: stored.SucceededHooks, Recipes: stored.Recipes, Findings: stored.Findings, Patches: stored.Patches,
		Patterns: stored.Patterns, Lost: stored.Lost, ValueKeys: stored.ValueKeys, Variables: stored.Variables,
	}, nil
}

// PutPlan stores a plan and returns its digest.
func (s Store) PutPlan(ctx context.Context, addon string, p Plan) (Digest, error) {
	return s.put(ctx, addon, KindPlan, p)
}

// Plan reads a stored plan.
func (s Store) Plan(ctx context.Context, addon string, d Digest) (p Plan, err error) {
	err = s.get(ctx, addon, KindPlan, d, &p)
	return p, err
}

// PutInventory stores an inventory and returns its digest.
func (s Store) PutInventory(ctx context.Context, addon string, i Inventory) (Digest, error) {
	return s.put(ctx, addon, KindInventory, i)
}

// InventoryDigest returns the digest that PutInventory would return, without storing i.
func (s Store) InventoryDigest(addon string, i Inventory) (Digest, error) {
	return s.digest(addon, KindInventory, i)
}

// Inventory reads a stored inventory. An empty digest yields an empty inventory.
func (s Store) Inventory(ctx context.Context, addon string, d Digest) (i Inventory, err error) {
	if d == "" {
		return nil, nil
	}
	err = s.get(ctx, addon, KindInventory, d, &i)
	return i, err
}

func (s Store) put(ctx context.Context, addon string, kind Kind, v any) (Digest, error) {
	data, err := encode(addon, kind, v)
	if err != nil {
		return "", err
	}
	return s.Put(ctx, addon, kind, data)
}

func (s Store) digest(addon string, kind Kind, v any) (Digest, error) {
	data, err := encode(addon, kind, v)
	if err != nil {
		return "", err
	}
	return s.Digest(addon, kind, data), nil
}

func encode(addon string, kind Kind, v any) ([]byte, error) {
	data, err := json.Marshal(v)
	if err != nil {
		return nil, fmt.Errorf("encode the %s of add-on %s: %w", kind, addon, err)
	}
	return data, nil
}

func (s Store) get(ctx context.Context, addon string, kind Kind, d Digest, into any) error {
	data, err := s.Get(ctx, addon, kind, d)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, into); err != nil {
		return fmt.Errorf("decode set %s: %w", d, err)
	}
	return nil
}
