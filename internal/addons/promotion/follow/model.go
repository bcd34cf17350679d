package follow

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/promotion"
)

// This file, with model_*.go, predicts the verdict on a change that is not merged yet. It gives the judge the records that
// the clusters would have, and has no rule of its own about what a release covers.

// Answer says what becomes of a change in a cluster. Of two answers, the greater one decides.
type Answer int

// The answers.
const (
	GoesAtOnce Answer = iota
	GoesAfterSoak
	CannotTell
	// Waits means that a person must do something other than approve the change in this cluster.
	Waits
	NeedsApproval
)

func (a Answer) String() string {
	return [...]string{"goes at once", "goes after the soak", "cannot tell", "waits", "needs approval"}[a]
}

// Prediction is an answer with its reason.
type Prediction struct {
	Answer Answer
	Reason string
}

// NothingNew is the prediction for a cluster in which the add-on gets no new release.
var NothingNew = Prediction{Answer: GoesAtOnce, Reason: "the change renders nothing new"}

// Proposal is what a change does to an add-on in one cluster.
type Proposal struct {
	// Before and After are nil if the cluster lacks the add-on.
	Before, After *Draft
	// Gate is what holds a new release in this cluster, whatever the followed clusters say.
	Gate Prediction
	// Awaits names the add-ons whose changes must be applied first.
	Awaits []string
}

// Model is a cluster that runs the base of a change, has the default settings, and in which every soak passes. It is not
// safe for concurrent use.
type Model struct {
	Cluster string
	// Follows must not lead back to this cluster.
	Follows []*Model
	// Read is called at most once for an add-on.
	Read func(ctx context.Context, addon string) Proposal

	addons map[string]*modeled
}

// modelWords replaces what only a model has in the judge's messages, and what the answer says already.
var modelWords = strings.NewReplacer("commit "+headCommit, "this change", "commit "+baseCommit, "the base", "waiting for approval: ", "")

// Predict returns what becomes of the change to an add-on.
func (m *Model) Predict(ctx context.Context, name string) Prediction {
	a := m.addon(ctx, name)
	if a.prediction != nil {
		return *a.prediction
	}

	// Two add-ons may await each other.
	a.prediction = &NothingNew

	p := NothingNew
	if a.before.hash() != a.after.hash() {
		p = m.predictRelease(ctx, a)
	}

	// See Plan.StartsPruning.
	if len(m.Follows) > 0 && a.startsPruning() && p.Answer < CannotTell {
		p = Prediction{Answer: CannotTell, Reason: "turning on prune needs approval if it deletes objects that the cluster has retained"}
	}

	a.prediction = &p

	return p
}

// predictRelease is Predict for an add-on that gets a new release, or is uninstalled.
func (m *Model) predictRelease(ctx context.Context, a *modeled) Prediction {
	if a.Gate.Answer != GoesAtOnce {
		return a.Gate
	}

	p := Prediction{Answer: GoesAtOnce, Reason: "it follows no cluster"}
	if len(m.Follows) > 0 {
		p = m.predictFollowing(ctx, a)
	}

	if awaited := m.predictAwaited(ctx, a); awaited.Answer > p.Answer {
		return awaited
	}

	return p
}

// predictAwaited returns the decisive answer of the add-ons whose changes a needs.
func (m *Model) predictAwaited(ctx context.Context, a *modeled) (p Prediction) {
	for _, other := range slices.Concat(a.changedSuppliers(), a.Awaits) {
		if answer := m.Predict(ctx, other).Answer; answer > p.Answer {
			p = Prediction{Answer: answer, Reason: "the change of the add-on " + other + " comes first"}
		}
	}

	return p
}

func (m *Model) predictFollowing(ctx context.Context, a *modeled) Prediction {
	if unknown := a.unknown(); unknown != "" {
		return Prediction{Answer: CannotTell, Reason: unknown}
	}

	for _, followed := range m.Follows {
		theirs := followed.addon(ctx, a.name)
		if unknown := theirs.unknown(); unknown != "" {
			return Prediction{Answer: CannotTell, Reason: fmt.Sprintf("in %s, %s", followed.Cluster, unknown)}
		}

		if followed.Predict(ctx, a.name).Answer == CannotTell {
			return Prediction{Answer: CannotTell, Reason: "the outcome in " + followed.Cluster + " is unknown"}
		}

		// If a commit edits a chart and a ConfigMap, and only the latter is held there, that cluster may run the new chart
		// with the old ConfigMap. No draft has that render.
		if awaited := followed.predictAwaited(ctx, theirs); awaited.Answer >= Waits && !theirs.sameSource && theirs.after != nil {
			return Prediction{Answer: CannotTell, Reason: fmt.Sprintf("it depends on what a person does in %s, where %s", followed.Cluster, awaited.Reason)}
		}
	}

	p := m.predictFrom(ctx, a, nil)
	if p.Answer < NeedsApproval || a.before == nil || a.after == nil {
		return p
	}

	// The base does not show how a followed cluster got the values that it runs already. A pin retains the chart that the
	// others had before, so only for a chart is it safe to assume an upgrade. The judge also looks at what came later.
	switch upgraded := m.predictFrom(ctx, a, a); {
	case upgraded.Answer == p.Answer:
		return p
	case a.before.chart() != a.after.chart():
		upgraded.Reason += ", if that was an upgrade from this cluster's chart, and no value was changed only there since"
		return upgraded
	default:
		return Prediction{Answer: CannotTell, Reason: "it depends on how " + m.followedNames() + " got the same values before this change"}
	}
}

// predictFrom asks the judge when the change arrives, and again after every soak. catchingUp is as for Model.report.
func (m *Model) predictFrom(ctx context.Context, a, catchingUp *modeled) Prediction {
	if m.verdict(ctx, a, catchingUp, arrivalTime).Waits == "" {
		return Prediction{Answer: GoesAtOnce, Reason: "it has already soaked in " + m.followedNames()}
	}

	switch v := m.verdict(ctx, a, catchingUp, settledTime); {
	case v.Waits == "":
		return Prediction{Answer: GoesAfterSoak, Reason: "it soaks in " + m.followedNames()}
	case v.Cause.Asks():
		return Prediction{Answer: NeedsApproval, Reason: modelWords.Replace(v.Waits)}
	default:
		return Prediction{Answer: Waits, Reason: modelWords.Replace(v.Waits)}
	}
}

// verdict returns what the followed clusters say at a given time.
func (m *Model) verdict(ctx context.Context, a, catchingUp *modeled, now time.Time) promotion.Verdict {
	change := m.change(ctx, a, now)
	sync := &addons.GitSync{Spec: addons.GitSyncSpec{Soak: modelSoak}}

	var all []promotion.Verdict

	for _, followed := range m.Follows {
		judge := promotion.NewJudge(sync, followed.Cluster, followed.report(ctx, change, catchingUp), modelGit{m, a})

		decide := judge.Verdict
		if a.after == nil {
			decide = func(ctx context.Context, c promotion.Change) (promotion.Verdict, error) {
				return judge.Uninstall(ctx, c, nil)
			}
		}

		v, _ := decide(ctx, change) // modelGit never fails
		all = append(all, v)
	}

	return promotion.Combine(all)
}

// change is the counterpart of Reader.Pending.
func (m *Model) change(ctx context.Context, a *modeled, now time.Time) promotion.Change {
	// Of an uninstall, the judge needs only the name and the commits.
	c := promotion.Change{Addon: a.name, FirstCommit: headCommit, LastCommit: headCommit, Now: now}
	if a.after == nil {
		return c
	}

	c = Change(recorded(a.name, addons.PhasePending, a.before, a.after), &addons.GitSync{Status: addons.GitSyncStatus{Commit: headCommit}}, now)
	c.FirstCommit = a.after.commit
	c.LastCommit = headCommit
	c.Chart = a.after.from.Chart
	c.Inputs = a.after.from.Inputs
	c.SameSource = a.sameSource
	c.Rendered = &promotion.Rendering{Running: cmp.Or(a.before, &modelRelease{}).fields, Proposed: a.after.fields, Variables: a.after.Variables}
	c.ConfigMaps = ConfigMaps(a.after.Spec, modelNamespace)
	c.Keys = a.after.keys

	for _, keys := range c.Keys {
		supplier := promotion.Change{Addon: keys.Supplier, FirstCommit: headCommit, LastCommit: headCommit}
		c.Suppliers = append(c.Suppliers, promotion.Supplier{Change: supplier, Git: modelGit{m, m.addon(ctx, keys.Supplier)}})
	}

	return c
}

func (m *Model) followedNames() string {
	var names []string
	for _, followed := range m.Follows {
		names = append(names, followed.Cluster)
	}

	return strings.Join(names, ", ")
}
