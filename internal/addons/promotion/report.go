package promotion

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/attribution"
	"example.com/fairlead/internal/pkg/kube/unreadable"
)

// Report is what a cluster tells the clusters that follow it. It is the response of GET /v1/rollouts.
type Report struct {
	// Time is the reporting cluster's clock. Soaks are measured with it, so the clocks need not agree. It stands
	// still during an outage, so that no soak advances, and no follower's hold changes with each poll.
	Time     time.Time `json:"time"`
	GitSyncs []GitSync `json:"gitSyncs"`
	Addons   []Addon   `json:"addons"`
	// Outages are already subtracted from the times of the soaks and the uninstalls.
	Outages []Outage `json:"outages,omitempty"`
	// ClusterName, ConsoleURL and Freeze are only for display. Each is absent if the cluster does not know it, and in
	// a report for one add-on.
	ClusterName string      `json:"clusterName,omitempty"`
	ConsoleURL  string      `json:"consoleURL,omitempty"`
	Freeze      *api.Freeze `json:"freeze,omitempty"`
	// Unreachable says, by name, why the cluster's last attempt to read a cluster that it follows has failed. It is only
	// for display, and is absent in a report for one add-on.
	Unreachable map[string]string `json:"unreachable,omitempty"`
}

// GitSync is the progress of one GitSync.
type GitSync struct {
	// UID tells whether two reports are of the same cluster.
	UID    string `json:"uid,omitempty"`
	Name   string `json:"name"`
	Repo   string `json:"repo"`
	Branch string `json:"branch"`
	// Cluster is spec.cluster, and ClustersFile the path of its clusters file.
	Cluster      string `json:"cluster,omitempty"`
	ClustersFile string `json:"clustersFile,omitempty"`
	// Folder and Recursive say which definitions it reads. Remote.Report refuses a report without Folder as too old.
	Folder    string `json:"folder,omitempty"`
	Recursive bool   `json:"recursive,omitempty"`
	// Commit is the last commit that was synced.
	Commit string `json:"commit"`
	// Failing is true if the last sync did not complete.
	Failing bool `json:"failing"`
	// Skipped names the add-ons whose definitions were not applied. An unreadable name is empty.
	Skipped []string `json:"skipped,omitempty"`
	// IntervalSeconds is how often the branch is polled.
	IntervalSeconds int64 `json:"intervalSeconds,omitempty"`
	// Uninstalled is status.uninstalled.
	Uninstalled []addons.UninstallRecord `json:"uninstalled,omitempty"`

	// The remaining fields are only for display.

	// SyncedAt is when Commit was synced.
	SyncedAt time.Time `json:"syncedAt,omitzero"`
	// Error says why the GitSync is failing, and SkipReasons why it skips each add-on in Skipped.
	Error       string            `json:"error,omitempty"`
	SkipReasons map[string]string `json:"skipReasons,omitempty"`
	// Duplicates has a message for each file that is skipped although its add-on is defined in another.
	Duplicates []string `json:"duplicates,omitempty"`
	// Follows names the clusters in spec.follow.
	Follows []string `json:"follows,omitempty"`
	// PendingRemoval is status.pendingRemoval.addons. The others are the status fields of the same names.
	PendingRemoval []string               `json:"pendingRemoval,omitempty"`
	HeldUninstalls []addons.HeldUninstall `json:"heldUninstalls,omitempty"`
	Pins           []addons.Pin           `json:"pins,omitempty"`
	Unselected     []string               `json:"unselected,omitempty"`
	Warning        string                 `json:"warning,omitempty"`
}

// lag is how long after a push the cluster has recorded it, if all is well.
func (g GitSync) lag() time.Duration { return time.Duration(g.IntervalSeconds+10) * time.Second }

// Addon is the rollout state of one add-on.
type Addon struct {
	addons.Summary

	Name    string              `json:"name"`
	GitSync string              `json:"gitSync,omitempty"`
	Phase   addons.Phase        `json:"phase"`
	Health  addons.HealthStatus `json:"health,omitempty"`
	Tests   addons.TestResult   `json:"tests,omitempty"`
	// RolledBack is true while the add-on runs an earlier release than its definition asks for.
	RolledBack bool `json:"rolledBack,omitempty"`
	// Leaving is true if the Addon is being deleted, or if its uninstall waits.
	Leaving bool `json:"leaving,omitempty"`
	// File is the path of its definition.
	File string `json:"file,omitempty"`
	// Files has only the fields of the spec that select files in source.git or source.oci.
	Files *addons.AddonSpec `json:"files,omitempty"`
	// Runs lists the releases that were healthy and tested, and were not rolled back, oldest first. It is derived
	// from Soaks, and only a follower of 0.13.0 reads it.
	Runs []Run `json:"runs,omitempty"`
	// Soaks is status.soaks, which refers to the records of Content and Rendered.
	Soaks []addons.SoakRecord `json:"soaks,omitempty"`
	// Content is status.content.
	Content *ContentReport `json:"content,omitempty"`
	// Rendered is status.rendered.
	Rendered *addons.ContentHistory `json:"rendered,omitempty"`
	// Unrun is status.unrun. Assumed is a message that names the kinds whose health is only assumed.
	Unrun   []addons.UnrunInput `json:"unrun,omitempty"`
	Assumed string              `json:"assumed,omitempty"`

	// The remaining fields say what the add-on waits for. Most are only for display.

	// Hold is status.hold.
	Hold *addons.Hold `json:"hold,omitempty"`
	// PendingCommit is the commit whose change is not applied yet, or was rolled back, if that is known.
	PendingCommit string `json:"pendingCommit,omitempty"`
	// LacksChange is true if a suspended add-on has a change that it does not run, even if PendingCommit is not known.
	LacksChange bool `json:"lacksChange,omitempty"`
	// Message says why the add-on was rolled back, or else why it is not Synced.
	Message string `json:"message,omitempty"`
	// NewerWaits is the value of addons.AnnotationNewerWaits.
	NewerWaits string `json:"newerWaits,omitempty"`
	// Outdated is true if the status does not reflect the spec yet. Unreadable is true if it is no longer updated.
	Outdated   bool `json:"outdated,omitempty"`
	Unreadable bool `json:"unreadable,omitempty"`
}

// HasContent reports whether the add-on's inputs are recorded.
func (a *Addon) HasContent() bool { return a.Content != nil && len(a.Content.Records) > 0 }

// hasFailed reports whether the add-on's newest content has failed, as opposed to not being healthy yet.
func (a *Addon) hasFailed() bool {
	degraded := a.Phase == addons.PhaseSynced && a.Health == addons.HealthDegraded
	return degraded || a.Tests == addons.TestsFailed || a.hasStopped()
}

// hasStopped reports whether the add-on does not run its newest content, and will not without a fix.
func (a *Addon) hasStopped() bool {
	return a.RolledBack || a.Phase == addons.PhaseError || a.Phase == addons.PhaseBlocked
}

func (a *Addon) holdCause() addons.HoldCause { return cmp.Or(a.Hold, &addons.Hold{}).Cause }

// describeState returns a clause that says why the add-on is not soaking, or "".
func (a *Addon) describeState() string {
	switch {
	case a.RolledBack:
		return ", and has rolled back"
	case a.Tests == addons.TestsFailed:
		return ", and its tests failed"
	case a.Phase == addons.PhaseError, a.Phase == addons.PhaseBlocked, a.Phase == addons.PhaseSuspended:
		return fmt.Sprintf(", and its phase is %s", a.Phase)
	case a.Phase == addons.PhaseSynced && a.Health != addons.HealthHealthy:
		return ", and is not healthy"
	case a.Phase != addons.PhaseSyncing && a.WaitingFor != "":
		return fmt.Sprintf(", and is waiting itself (%.20s)", a.WaitingFor)
	}

	return ""
}

// ContentReport is an add-on's content history, and the state of its running release.
type ContentReport struct {
	addons.ContentHistory

	// Current is true if the last record describes the add-on's present definition.
	Current bool `json:"current"`
	// HealthyHash and HealthySince describe the running release, if it is healthy and tested.
	HealthyHash  string    `json:"healthyHash,omitempty"`
	HealthySince time.Time `json:"healthySince,omitzero"`
}

// Read builds this cluster's report, for all add-ons or for the named one, without the time of the given outages. The reader
// must bypass the cache.
func Read(ctx context.Context, live client.Reader, name string, now time.Time, outages ...Outage) (Report, error) {
	// A GitSync records a commit after it has written that commit's Addons. Reading the GitSyncs first therefore
	// never pairs a commit with the Addon of an earlier one.
	var syncs addons.GitSyncList
	err := live.List(ctx, &syncs)
	if err != nil && !meta.IsNoMatchError(err) {
		return Report{}, fmt.Errorf("list GitSyncs: %w", err)
	}
	var selection []client.ListOption
	if name != "" {
		selection = append(selection, client.MatchingFields{"metadata.name": name})
	}
	var all addons.AddonList
	err = live.List(ctx, &all, selection...)
	if err != nil {
		return Report{}, fmt.Errorf("list Addons: %w", err)
	}

	skipOutages(syncs.Items, all.Items, outages)

	report := NewReport(syncs.Items, all.Items, cmp.Or(DownSince(outages), now))
	report.Outages = outages

	return report, nil
}

// Find returns the named add-on, or nil.
func (r *Report) Find(name string) *Addon {
	i := slices.IndexFunc(r.Addons, func(a Addon) bool { return a.Name == name })
	if i < 0 {
		return nil
	}
	return &r.Addons[i]
}

// Tips returns the commits, some abbreviated, that the named add-on got from the tip of a GitSync's branch, or from that
// of a source's revision. source may be nil.
func (r *Report) Tips(name, branch string, source *addons.GitSource) (commits []string) {
	a := r.Find(name)
	if a == nil || !a.HasContent() {
		return nil
	}

	if r.gitSyncOf(a).Branch == branch {
		for _, record := range a.Content.Records {
			commits = append(commits, record.Commit)
		}

		for _, record := range a.Soaks {
			commits = append(commits, record.FirstCommit, record.LastCommit)
		}
	}

	if source != nil && a.Files != nil && a.Files.Source.Git != nil && a.Files.Source.Git.Revision == source.Revision {
		for _, run := range a.runs() {
			commits = append(commits, run.SourceCommit)
		}
	}

	return commits
}

// gitSyncOf returns the GitSync of an add-on, or the zero value.
func (r *Report) gitSyncOf(a *Addon) GitSync {
	i := slices.IndexFunc(r.GitSyncs, func(g GitSync) bool { return g.Name == a.GitSync })
	if i < 0 {
		return GitSync{}
	}
	return r.GitSyncs[i]
}

// LastCommit returns the newest commit that is known to have a's definition. g is a's GitSync, and must have been
// read before a.
func LastCommit(g *addons.GitSync, a *addons.Addon) string {
	_, first := a.DefinedIn()
	if g == nil || g.Status.ProblemOf(a.Name) != "" || a.Annotations[addons.AnnotationNewerWaits] != "" {
		return first
	}
	return cmp.Or(g.Status.Commit, first)
}

// NewReport builds a report from the given objects.
func NewReport(syncs []addons.GitSync, all []addons.Addon, now time.Time) Report {
	r := Report{Time: now.UTC(), GitSyncs: []GitSync{}, Addons: []Addon{}}
	byName := map[string]*addons.GitSync{}
	for i := range syncs {
		g := &syncs[i]
		byName[g.Name] = g
		entry := GitSync{Name: g.Name, Repo: g.Spec.Repo, Branch: g.Status.Branch, Commit: g.Status.Commit, Failing: g.Status.Incomplete() || unreadable.Is(g)}
		entry.IntervalSeconds = int64(g.PollInterval() / time.Second)
		entry.UID = string(g.UID)
		entry.Uninstalled = g.Status.Uninstalled
		entry.Cluster = g.Spec.Cluster
		entry.ClustersFile = g.Spec.ClustersFile
		entry.Folder = g.Folder()
		entry.Recursive = g.Spec.Recursive

		for _, f := range g.Status.Invalid {
			if f.Duplicate {
				entry.Duplicates = append(entry.Duplicates, f.Message)
			} else {
				entry.Skipped = append(entry.Skipped, f.Addon)
			}
		}

		addGitSyncDisplayFields(&entry, g)
		r.GitSyncs = append(r.GitSyncs, entry)
	}
	for i := range all {
		a := &all[i]
		r.Addons = append(r.Addons, reportAddon(a, byName[a.Labels[addons.LabelGitSync]]))
	}
	return r
}

func reportAddon(a *addons.Addon, g *addons.GitSync) Addon {
	s := &a.Status
	out := Addon{
		Summary: s.Summarize(), Name: a.Name, GitSync: a.Labels[addons.LabelGitSync], Phase: cmp.Or(s.Phase, addons.PhasePending),
		RolledBack: s.Rollback != nil, Content: contentOf(a), Rendered: s.Rendered, Unrun: s.Unrun, Soaks: soaksOf(a, g),
		Leaving: !a.DeletionTimestamp.IsZero() || a.Annotations[addons.AnnotationUninstallPlanned] == "true",
	}
	out.PendingVersion = attribution.PendingVersion(a)
	addAddonDisplayFields(&out, a)
	out.Runs = withSources(out.runs(), s.Releases)

	if s.Health != nil {
		out.Health = s.Health.Status
	}

	if s.Health.CountsAsHealthy() {
		out.Assumed = s.Health.Message
	}

	out.File, _ = a.DefinedIn()

	if current := s.CurrentRelease(); current != nil {
		out.Tests = current.Tests
	}

	spec := &a.Spec
	if _, hasFiles := spec.Source.Folder(); hasFiles {
		out.Files = &addons.AddonSpec{
			Source: spec.Source, ValuesFiles: spec.ValuesFiles, Directory: spec.Directory, Kustomize: spec.Kustomize, Decryption: spec.Decryption,
		}
	}
	return out
}
