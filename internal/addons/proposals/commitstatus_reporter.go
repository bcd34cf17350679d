package proposals

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/attribution"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/git/giturl"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/pkg/text"
)

const (
	// A GitSync posts at most postsPerCheck statuses, in sequence, and then waits for statusCheckInterval. GitHub allows 80
	// such requests a minute.
	statusCheckInterval = 4 * time.Second
	postsPerCheck       = 4
	postTimeout         = 10 * time.Second
	maxBackoff          = 2 * time.Minute
	// maxLimitedBackoff replaces maxBackoff under a secondary rate limit, where GitHub may ban a client that persists.
	maxLimitedBackoff = time.Hour
	maxMessage        = 512
)

// StatusReporter posts the commit statuses of all GitSyncs that have spec.commitStatus.
type StatusReporter struct {
	// Live is an uncached client, and Addons a cached reader.
	Live   client.Client
	Addons client.Reader
	Source *checkout.Source
	// Leads reports whether this replica is the one that posts.
	Leads      func() bool
	ConsoleURL func(context.Context) (string, error)
	Now        func() time.Time
	Log        *slog.Logger

	// unsaved holds the ledgers that could not be written, by the GitSync's UID, so that their posts are not repeated.
	unsaved sync.Map
}

// Run checks periodically until ctx is canceled.
func (r *StatusReporter) Run(ctx context.Context) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if !r.Leads() {
			r.unsaved.Clear()
			return
		}
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		// `fairlead status` reports an outage of Kubernetes.
		if err := r.Check(ctx); err != nil {
			r.Log.DebugContext(ctx, "cannot check for commit statuses", "error", err)
		}
	}, statusCheckInterval)
}

// Check posts the statuses that are due.
func (r *StatusReporter) Check(ctx context.Context) error {
	var syncs addons.GitSyncList
	if err := r.Live.List(ctx, &syncs); err != nil {
		return err
	}
	enabled := slices.DeleteFunc(syncs.Items, func(g addons.GitSync) bool { return g.Spec.CommitStatus == nil })
	if len(enabled) == 0 {
		return nil
	}
	var all addons.AddonList
	consoleURL, err := r.ConsoleURL(ctx)
	if err := errors.Join(err, r.Addons.List(ctx, &all, client.UnsafeDisableDeepCopy)); err != nil {
		return err
	}
	managed := map[string][]*addons.Addon{}
	for i := range all.Items {
		owner := all.Items[i].Labels[addons.LabelGitSync]
		managed[owner] = append(managed[owner], &all.Items[i])
	}
	var reports sync.WaitGroup
	for _, g := range enabled {
		reports.Go(func() { r.report(ctx, &g, managed[g.Name], strings.TrimRight(consoleURL, "/")) })
	}
	reports.Wait()
	return nil
}

func (r *StatusReporter) report(ctx context.Context, g *addons.GitSync, managed []*addons.Addon, consoleURL string) {
	ledger := attribution.LedgerOf(g)
	stored, wasUnsaved := r.unsaved.LoadAndDelete(g.UID)
	if unsaved, ok := stored.(attribution.Ledger); ok {
		ledger = unsaved
	}
	// New settings may name another host or status, and may have corrected the last failure.
	if target := fmt.Sprintf("%.6x", sha256.Sum256(fmt.Appendln(nil, g.Spec.Repo, *g.Spec.CommitStatus))); ledger.Target != target {
		ledger = attribution.Ledger{Target: target}
	}
	update(&ledger, g, managed, r.Now().UTC().Truncate(time.Second), func(file string) string { return r.blame(ctx, g, file) })
	r.post(ctx, g, &ledger, consoleURL)
	if err := r.save(ctx, g, ledger); err != nil {
		r.unsaved.Store(g.UID, ledger)
		if !wasUnsaved {
			r.Log.WarnContext(ctx, "cannot record the commit statuses; a restart may post some again", "gitSync", g.Name, "error", err)
		}
	}
}

// blame returns the commit that made a definition file invalid, or "" if the search times out. If git refuses the search, it
// returns the last commit that was synced, at which the file is known to be invalid.
func (r *StatusReporter) blame(ctx context.Context, g *addons.GitSync, file string) string {
	ctx, cancel := context.WithTimeout(ctx, postTimeout)
	defer cancel()
	repo, err := r.Source.OpenRepository(ctx, g)
	if err != nil {
		return g.Status.Commit
	}

	commit, _, err := repo.Arrival(ctx, g.Status.Commit, func(files fs.FS) string {
		scope := checkout.ScopeOf(g)

		// An edit that leaves the file unparsable did not break it.
		if f := scope.Read(files, file); f.Invalid() {
			return invalid
		}

		return attribution.Fingerprint(scope.Identify(files, file))
	})

	switch {
	case ctx.Err() != nil:
		return ""
	case err != nil:
		return g.Status.Commit
	}

	return commit
}

// post sends statuses until one fails. A failure pauses all of them, so an outage costs one request per backoff.
func (r *StatusReporter) post(ctx context.Context, g *addons.GitSync, l *attribution.Ledger, consoleURL string) {
	for range postsPerCheck {
		s := nextOf(l)
		if s == nil {
			l.Failure = nil
			return
		}
		if l.Failure != nil && r.Now().Before(l.Failure.RetryAt) {
			return
		}
		limitedUntil, err := r.postOne(ctx, g, s, consoleURL)
		if err == nil {
			s.Posted, s.Refused, s.Attempts, l.Failure = true, false, 0, nil
			continue
		}
		now := r.Now().UTC().Truncate(time.Second)
		if l.Failure == nil {
			l.Failure = &attribution.Failure{Since: now}
			r.Log.WarnContext(ctx, "cannot post a commit status; retrying", "gitSync", g.Name, "error", err)
		}

		// Waiting for as long as the failure has lasted doubles each wait.
		longest := maxBackoff
		if errors.Is(err, errLimited) {
			limitedUntil = now.Add(time.Minute) // GitHub requests at least this
			longest = maxLimitedBackoff
		}

		s.Attempts++
		s.Refused = errors.Is(err, errRefused)
		l.Failure.Message = text.Middle(err.Error(), maxMessage)
		l.Failure.RetryAt = now.Add(max(min(now.Sub(l.Failure.Since), longest), 2*statusCheckInterval, limitedUntil.Sub(now)))
		return
	}
}

// nextOf returns the unposted status with the fewest attempts, so that one that always fails holds up no other.
func nextOf(l *attribution.Ledger) (next *attribution.Status) {
	for i := range l.Statuses {
		if s := &l.Statuses[i]; !s.Posted && (next == nil || s.Attempts < next.Attempts) {
			next = s
		}
	}
	return next
}

func (r *StatusReporter) postOne(ctx context.Context, g *addons.GitSync, s *attribution.Status, consoleURL string) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, postTimeout)
	defer cancel()
	repo, err := r.Source.OpenRepository(ctx, g)
	if err != nil {
		return time.Time{}, err
	}

	h := host{
		CommitStatus: *g.Spec.CommitStatus, repo: repo, address: giturl.Expand(g.Spec.Repo, r.Source.BaseURL), consoleURL: consoleURL,
		branch: cmp.Or(g.Status.Branch, g.Spec.Branch), tip: g.Status.Commit,
	}

	return h.post(ctx, s)
}

func (r *StatusReporter) save(ctx context.Context, g *addons.GitSync, l attribution.Ledger) error {
	value, err := json.Marshal(l)
	if err != nil || string(value) == g.Annotations[attribution.LedgerAnnotation] {
		return err
	}

	annotations, err := json.Marshal(map[string]string{attribution.LedgerAnnotation: string(value)})
	if err != nil {
		return err
	}
	// Record the posts even during a shutdown.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Second)
	defer cancel()
	patch := fmt.Appendf(nil, `{"metadata":{"uid":%q,"annotations":%s}}`, g.UID, annotations)
	return r.Live.Patch(ctx, g, client.RawPatch(types.MergePatchType, patch), kube.FieldOwner)
}
