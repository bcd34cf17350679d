package gitsync

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/promotion/follow"
	pipeline "example.com/fairlead/internal/addons/source"
)

var (
	errConfined = errors.New("only the add-on's ServiceAccount may open its repository")
	errInvalid  = errors.New("the commit has no valid definition of the add-on")
)

// candidate is a write, and the change that it would make.
type candidate struct {
	write

	change promotion.Change
	source follow.Source
	// wasTip is false if the content may have existed only inside a push.
	wasTip bool
}

// search looks for the newest former tip whose content for one add-on has soaked in the followed clusters.
//
// It covers the add-on's last maxChanges changes, on the GitSync's branch or on the one that git.revision names, and
// ends where the definition file was renamed. After a force push that removes the running content, it takes only
// content that this cluster has seen at the tip since.
type search struct {
	*plan

	newest  write
	sources *pipeline.Sources
	reports []promotion.Report
	// state describes the Addon. floor is the index in state.Seen of the last content that it attempted, or -1.
	state promotion.Change
	floor int
	// tips has the abbreviated commits that a cluster has seen as a branch's tip. passedTips is annotationTips.
	tips       sets.Set[string]
	passedTips []string
}

// preferSoaked returns the write for the newest commit that has soaked, if the tip must wait and the Addon has not got
// that far. Otherwise it returns newest, the write for the tip, so that its plan can be seen and approved.
//
// This only chooses the commit. The Addon's hold decides whether it may be applied. A running sync owns its plan, so a tip
// that must wait does not interrupt it, and can be approved as the fix of a failing upgrade.
func (p *plan) preferSoaked(ctx context.Context, newest write) write {
	a := newest.current
	if a == nil || len(p.sync.Spec.Follow) == 0 {
		return newest
	}

	if a.Status.Phase == addons.PhaseSynced && a.Annotations[addons.AnnotationNewerWaits] == "" {
		return newest // the next poll finds the Addon held, if it is
	}

	s := &search{plan: p, newest: newest, sources: p.openSources()}

	w, err := s.run(ctx)
	if err != nil {
		return newest // while git or a cluster is unreachable, the tip waits like any other commit, and can be approved
	}

	w.tips = strings.Join(s.passedTips[:min(len(s.passedTips), maxChanges)], " ")

	return w
}

// openSources returns the access to add-ons' repositories, with Fairlead's own identity.
func (p *plan) openSources() *pipeline.Sources {
	worker := cmp.Or(p.predictor.Sources, &pipeline.Sources{})

	return &pipeline.Sources{
		Git: p.source.Git, Client: p.source.Secrets, Namespace: p.source.Namespace, GitBase: p.source.BaseURL,
		Charts: worker.Charts, Identity: worker.Identity,
	}
}

// load reads the followed clusters and the state of the Addon.
func (s *search) load() (err error) {
	a := s.newest.current
	s.reports, err = s.followed()
	if err != nil {
		return err
	}
	if !s.mayRead(&a.Spec) {
		return errConfined
	}

	s.state = follow.Change(a, s.sync, s.now)
	s.loadTips()

	s.floor = -1
	for i, v := range s.state.Seen {
		if v.Attempted {
			s.floor = i
		}
	}

	return nil
}

func (s *search) run(ctx context.Context) (write, error) {
	a := s.newest.current
	if err := s.load(); err != nil {
		return s.newest, err
	}
	newest, err := s.propose(ctx, s.newest)
	if err != nil {
		return s.newest, err
	}
	// Name the commit that made the change, so that other commits do not alter the message.
	_ = s.changes(ctx, s.definitions(a), func(c change) bool { // after an error, the tip is named
		newest.change.FirstCommit = c.commit
		_, _ = s.firstTip(ctx, s.definitions(a), c) // after an error, the next poll records the tip

		return false
	})

	tip, verdict, err := s.judge(ctx, newest)
	if verdict.Waits == "" || err != nil {
		return s.newest, err
	}

	// An earlier commit may lack what a new cluster needs, so it is installed only in place of a rejected one.
	if tip.Installs && verdict.Cause != addons.HoldRejected {
		return s.newest, nil
	}

	w, err := s.earlier(ctx, tip)
	if w == nil {
		return s.newest, err
	}
	w.newerWaits = verdict.Waits
	return *w, nil
}

// earlier searches the branch that the source follows, if it does, and then that of the definitions.
func (s *search) earlier(ctx context.Context, tip promotion.Change) (*write, error) {
	if tip.SourceCommit != "" && !tip.Pinned {
		repo, err := s.sources.Repository(ctx, &addons.Addon{Spec: s.newest.spec})
		if err != nil {
			return nil, err
		}
		found, _ := s.newestOn(ctx, sourceBranch(repo, tip.SourceCommit, s.newest.spec), tip, s.atSource) // the definitions may have one
		if found != nil {
			return found, nil
		}
	}
	return s.newestOn(ctx, s.definitions(s.newest.current), tip, s.atDefinition)
}

// newestOn returns the write for the newest change on a branch that may go ahead, or nil.
func (s *search) newestOn(ctx context.Context, b branch, tip promotion.Change, at func(context.Context, change) (write, error)) (*write, error) {
	candidates, reached, err := s.candidates(ctx, b, at)

	for _, c := range candidates {
		content := sets.KeySet(c.change.Inputs)

		// If the floor is not on the branch, as after a force push, only the Addon's own history shows what is later.
		later := reached || slices.ContainsFunc(s.state.Seen[s.floor+1:], func(v promotion.Version) bool { return v.Content.Equal(content) })
		if !later || !c.wasTip || content.Equal(sets.KeySet(tip.Inputs)) {
			continue
		}

		c.change.Earlier = true
		c.change.Newest = tip.Rendered

		_, verdict, err := s.judge(ctx, c)
		if err != nil {
			return nil, err
		}

		// A first install is offered the newest commit that has soaked, even if that asks.
		if verdict.Waits == "" || verdict.Soaked {
			return &c.write, nil
		}
	}

	return nil, err
}

// candidates returns the changes on a branch that come after the floor, newest first, and whether it reached the floor.
func (s *search) candidates(ctx context.Context, b branch, at func(context.Context, change) (write, error)) (all []candidate, reached bool, err error) {
	floor := s.state.Running
	if s.floor >= 0 {
		floor = s.state.Seen[s.floor].Content
	}
	running := s.newest.current.Status.Summarize().Running
	walkErr := s.changes(ctx, b, func(c change) bool {
		var seen string

		seen, err = s.firstTip(ctx, b, c)
		if err != nil {
			return false
		}

		// The write names a former tip, which the other add-ons of that push name too.
		c.last = cmp.Or(seen, c.commit)

		w, invalid := at(ctx, c)
		if invalid != nil {
			return true
		}
		var proposed candidate
		proposed, err = s.propose(ctx, w)
		if err != nil {
			return false
		}

		proposed.wasTip = seen != "" || s.wasGiven(sets.KeySet(proposed.change.Inputs))

		reached = sets.KeySet(proposed.change.Inputs).Equal(floor)
		if !reached {
			all = append(all, proposed)
		}
		// With a version range or a tag that moves, the floor's own commit may now offer a newer version.
		reached = reached || s.contentAt(ctx, b, c, w.spec, running).Equal(floor)
		return !reached
	})
	// Nothing is backwards for an add-on that was never installed.
	return all, reached || running == "" && s.floor < 0, errors.Join(err, walkErr)
}

// contentAt returns the content of a change with the given spec, if that still resolved to the running revision.
func (s *search) contentAt(ctx context.Context, b branch, c change, spec addons.AddonSpec, running string) promotion.Content {
	if oci := spec.Source.OCI; oci == nil || !oci.MayMoveFrom(running) {
		return b.content(ctx, c.files, running)
	}

	from, _ := follow.Read(ctx, s.sources, &addons.Addon{Spec: spec}, running, "") // an artifact that is gone matches nothing

	return sets.KeySet(from.Inputs)
}

// atDefinition returns the write for the content of an earlier commit of the GitSync's branch.
func (s *search) atDefinition(ctx context.Context, c change) (write, error) {
	scope := s.scopeOf(s.newest.current)

	spec, valid := follow.Definition(c.files, s.newest.current, scope)
	if !valid {
		return write{}, errInvalid
	}
	if err := s.source.CheckConfinement(s.sync, &spec); err != nil {
		return write{}, err
	}

	// A commit that was refused at the tip must not arrive because it has soaked in a cluster without that override.
	f := scope.Read(c.files, s.newest.file)
	if err := scope.CheckLists(c.files, &f, &s.newest.current.Spec); err != nil {
		return write{}, err
	}

	then := *s.plan
	then.tip = &checkout.Checkout{Tip: git.Tip{Branch: s.tip.Branch, Commit: c.last}, Repo: s.tip.Repo, FS: c.files}
	then.commit = c.summary

	w, err := then.newWrite(ctx, s.newest.file, s.newest.name, follow.WithContent(s.newest.spec, spec), s.newest.current)
	w.changedBy = attributionOf(c.commit, c.summary)

	return w, err
}

// atSource returns the write for the newest definition, with an earlier commit of the branch that its source follows.
func (s *search) atSource(_ context.Context, c change) (write, error) {
	w := s.newest
	w.spec, w.pin = *w.spec.DeepCopy(), ""
	w.spec.Source.Git.Revision = c.last
	return w, nil
}

// propose returns the change that a write would make to the source.
func (s *search) propose(ctx context.Context, w write) (candidate, error) {
	if !s.mayRead(&w.spec) {
		return candidate{}, errConfined
	}
	source, err := follow.Read(ctx, s.sources, &addons.Addon{Spec: w.spec}, "", "")
	c := s.state
	c.FirstCommit = w.commit
	c.LastCommit = s.tip.Commit
	c.Tip = s.tip.Commit
	c.Pinned = strings.Contains(w.pin, "@")
	c.Chart = source.Chart
	c.Inputs = source.Inputs
	c.SourceCommit = source.Commit

	return candidate{write: w, change: c, source: source}, err
}

// mayRead reports whether the GitSync, which has Fairlead's own identity, may open a spec's source.
func (s *search) mayRead(spec *addons.AddonSpec) bool {
	_, hasFiles := spec.Source.Folder()
	inOwnRepository := spec.Source.Git != nil && spec.Source.Git.Repo == s.sync.Spec.Repo

	return spec.ServiceAccountRef == nil || !hasFiles || inOwnRepository
}

// judge completes a candidate's change, so that the Addon's hold comes to the same verdict, and returns both.
func (s *search) judge(ctx context.Context, c candidate) (promotion.Change, promotion.Verdict, error) {
	change := c.change
	then := &addons.Addon{ObjectMeta: c.current.ObjectMeta, Spec: c.spec}

	change.Rendered = s.predictor.Predict(ctx, c.current, c.spec, c.source)
	if change.Rendered != nil {
		if err := s.predictor.AddConfigMaps(ctx, &change, then); err != nil {
			return change, promotion.Verdict{}, err
		}
	}

	repos := follow.Git(s.sources, &addons.Addon{Spec: c.spec}, s.sync, change)

	var all []promotion.Verdict

	for i, cluster := range s.sync.Spec.Follow {
		v, err := promotion.NewJudge(s.sync, cluster.Name, s.reports[i], repos).Verdict(ctx, change)
		if err != nil {
			return change, v, err
		}

		all = append(all, v)
	}

	return change, promotion.Combine(all), nil
}
