package request

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
)

// ProposalPrefix begins the key of each annotation that stores a proposal. The annotations are on the GitSync, because
// a proposed install has no Addon.
const ProposalPrefix = "proposal.fairlead.rendimiento.ai/"

// StoredProposal is the record of a Proposal. Fairlead only adds commits to its branch, and never reuses that name.
type StoredProposal struct {
	api.Proposal

	// Key is that of the annotation.
	Key string `json:"-"`
	// Provider and Number identify the pull request.
	Provider string `json:"provider,omitempty"`
	Number   int    `json:"number,omitempty"`
	// Origin is the GitSync's repository and branch, and Version the definition's version there, when the proposal began.
	Origin  string `json:"origin"`
	Version string `json:"version"`
	// Head is the last known commit of its branch.
	Head string `json:"head,omitempty"`
	// Deletes is the digest that a proposed uninstall has in its commit, or ""; see DigestOf.
	Deletes string `json:"deletes,omitempty"`
	// ClosedAt is the Unix time at which its pull request was found closed, or 0. The record remains for a while, because
	// a person may reopen the pull request.
	ClosedAt int64 `json:"closedAt,omitempty"`
}

// Proposals returns the stored proposals of a GitSync, sorted by add-on.
func Proposals(g *addons.GitSync) (all []StoredProposal) {
	for key, value := range g.Annotations {
		p := StoredProposal{Key: key}

		name, isProposal := strings.CutPrefix(key, ProposalPrefix)
		if isProposal && json.Unmarshal([]byte(value), &p) == nil && p.Origin == ProposalOrigin(g) {
			p.Addon = cmp.Or(p.Addon, name) // 0.8.0 stored one proposal under each add-on's name, and no author
			all = append(all, p)
		}
	}

	slices.SortFunc(all, func(a, b StoredProposal) int {
		return cmp.Or(cmp.Compare(a.Addon, b.Addon), cmp.Compare(a.Number, b.Number), cmp.Compare(a.Key, b.Key))
	})

	return all
}

// OpenProposals returns the proposals of a GitSync that were open at their last check.
func OpenProposals(g *addons.GitSync) (open []api.Proposal) {
	for _, p := range Proposals(g) {
		if p.ClosedAt == 0 {
			open = append(open, p.Proposal)
		}
	}

	return open
}

// ProposalOrigin returns StoredProposal.Origin for a new proposal.
func ProposalOrigin(g *addons.GitSync) string { return g.Spec.Repo + " " + g.Spec.Branch }

// ProposedError reports that a change was proposed. It is an error so that no caller takes the change for applied.
type ProposedError struct {
	Proposal api.Proposal
	// Joined is set if the proposal was open already.
	Joined bool
	// Others holds the add-on's other proposals.
	Others []api.Proposal
	// Reach is that of the change, if the GitSync names its cluster.
	Reach *api.Reach
}

func (e *ProposedError) Error() string {
	message := "the change is proposed, not applied; to apply it, merge " + e.Proposal.Place()
	if e.Joined {
		message += "\nit is added to your earlier proposal"
	}

	if e.Reach != nil {
		message += "\n" + e.Reach.Summary()
	}

	if problem := e.Proposal.Problem(); problem != "" {
		message += "\nwarning: " + problem
	}

	for _, other := range e.Others {
		message += "\nalso open: " + other.Summary()
	}

	return message
}
