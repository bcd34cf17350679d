package gitsync

import (
	"context"
	"io/fs"
	"time"

	pipeline "example.com/fairlead/activities/addon/source"
	"example.com/fairlead/internal/pkg/credit"
)

// creditTimeout limits the time that one sync spends on finding the commits that changed its Addons.
const creditTimeout = 3 * time.Second

// creditWrites finds the commit that caused each planned write. A write stays credited to the tip if the search
// fails, because a name in the history is no reason to delay a deployment.
func (p *plan) creditWrites(ctx context.Context) {
	if len(p.writes) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, creditTimeout)
	defer cancel()
	// The usual push has one commit, and needs no history.
	if single, _ := p.tip.Repo.IsParent(ctx, p.sync.Status.Commit, p.tip.Commit); single {
		return
	}
	for i := range p.writes {
		w := &p.writes[i]
		if w.newerWaits != "" {
			continue // it already has the commit that made its change
		}
		id, summary, err := p.tip.Repo.LastChange(ctx, p.tip.Commit, func(files fs.FS) string {
			fingerprint := credit.Fingerprint(fs.ReadFile(files, w.file))
			// An update may also come from a source in the same repository.
			if w.current != nil && w.pin != "" {
				fingerprint += credit.Fingerprint(pipeline.Content(ctx, &w.spec, files))
			}
			return fingerprint
		})
		if err == nil && id != p.tip.Commit {
			w.changedBy = credit.Commit{ID: id, Author: truncateLine(summary.Author), Subject: truncateLine(summary.Subject)}.String()
		}
	}
}
