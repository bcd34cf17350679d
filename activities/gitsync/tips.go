package gitsync

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/promotion"
)

// This file finds the commits that a cluster has seen as the tip of a branch. Git does not record them, and any other
// commit may be half of a pull request.

// annotationTips lists the tips that an Addon was not given, because it had an earlier commit that had soaked. They are
// abbreviated and separated by spaces, newest first. The Addon's content history has the other tips.
const annotationTips = "fairlead.rendimiento.ai/tips"

func abbreviate(commit string) string { return fmt.Sprintf("%.12s", commit) }

// loadTips collects the tips that this cluster has recorded, and those of the followed clusters that read the same branch.
func (s *search) loadTips() {
	a := s.newest.current
	s.passedTips = strings.Fields(a.Annotations[annotationTips])
	s.tips = sets.New(s.passedTips...)

	for _, v := range s.state.Seen {
		s.tips.Insert(v.Commit)
	}

	for _, report := range s.reports {
		for _, commit := range report.Tips(a.Name, s.tip.Branch, s.newest.spec.Source.Git) {
			s.tips.Insert(abbreviate(commit))
		}
	}
}

// firstTip returns the oldest commit that has a change's content and is known to have been the branch's tip, or "".
// It records the present tip if that is the only one.
func (s *search) firstTip(ctx context.Context, b branch, c change) (first string, err error) {
	for at := c.last; at != "" && err == nil; at, err = b.repo.FirstParent(ctx, at) {
		if s.tips.Has(abbreviate(at)) {
			first = at
		}

		if at == c.commit {
			break
		}
	}

	if first == "" && c.last == b.tip {
		first = b.tip
		s.tips.Insert(abbreviate(first))
		s.passedTips = slices.Insert(s.passedTips, 0, abbreviate(first))
	}

	return first, err
}

// wasGiven reports whether the Addon got this content from a tip. That tip is unknown if it was on the source's branch,
// and is gone after a force push.
func (s *search) wasGiven(content promotion.Content) bool {
	// A record without a commit stands for commits that were skipped.
	return slices.ContainsFunc(s.state.Seen, func(v promotion.Version) bool { return v.Commit != "" && v.Content.Equal(content) })
}

// recordsTip reports whether w must be written even if it changes nothing else.
func (w *write) recordsTip(current *addons.Addon) bool {
	return w.newerWaits != "" && w.tips != "" && w.tips != current.Annotations[annotationTips]
}
