// Package notify detects the states that need a person's attention, and delivers a notification
// when one starts or ends. The Monitor runs in the starter, and the Sender in the worker. Direct runs in
// the API, for the alerts that must not depend on those two or on Temporal.
package notify

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/text"
)

// Alert types.
const (
	approvalNeeded = "approval-needed"
	syncFailed     = "sync-failed"
	rolledBack     = "rolled-back"
	holdOverdue    = "hold-overdue"
	dataRecreated  = "object-recreated"
	gitSyncFailing = "git-sync-failing"
	poolStalled    = "pool-stalled"
	providerDown   = "provider-down"
	componentDown  = "component-down"
	dailyLimit     = "daily-byte-limit"
	monthlyLimit   = "monthly-byte-limit"
	testType       = "test"
)

// Kinds of subject that are not Kubernetes objects.
const kindComponent, kindToken = "Component", "Token"

// titles holds two titles for each alert type: the first for an active alert, the second for a resolved one.
var titles = map[string][2]string{
	approvalNeeded: {"Approval needed", "Approval no longer needed"},
	syncFailed:     {"Sync failed", "Sync recovered"},
	rolledBack:     {"Rolled back", "Synced again after a rollback"},
	holdOverdue:    {"Change waiting unexpectedly long", "Change no longer overdue"},
	dataRecreated:  {"Object with data recreated", "Recreated objects acknowledged"},
	gitSyncFailing: {"Git sync failing", "Git sync recovered"},
	poolStalled:    {"Pool stalled", "Pool recovered"},
	providerDown:   {"Provider down", "Provider recovered"},
	componentDown:  {"Component down", "Component recovered"},
	dailyLimit:     {"Daily byte limit", "Below the daily byte limit again"},
	monthlyLimit:   {"Monthly byte limit", "Below the monthly byte limit again"},
	testType:       {"Test notification"},
}

// failingMembersGrace is the time that a pool has to replace an unhealthy member before a notification is sent.
// It applies only while the pool still has a ready member.
const failingMembersGrace = 2 * time.Minute

// componentGrace keeps a restart or a failover from notifying.
const componentGrace = 30 * time.Second

// A hold is overdue this long after its expected end, or after its start if the end is not known. A freeze has no
// expected end, and is often meant to last a night.
const holdGrace, freezeGrace = time.Hour, 24 * time.Hour

// overdueGrace keeps a brief outage of the followed cluster, late in a long soak, from notifying.
const overdueGrace = 10 * time.Minute

// subject identifies the Kubernetes object that an alert is about.
type subject struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
}

// A finding is the current state of one alert for one object. An object may yield no finding for an alert, for
// example while its sync is being retried. The alert then keeps its previous state.
type finding struct {
	alert  string
	active bool
	// episode distinguishes occurrences of an active alert that each need their own notification, such as two
	// different plans awaiting approval.
	episode string
	message string
	// grace is how long the alert must be active before a notification is sent.
	grace time.Duration
}

func addonFindings(a *addons.Addon, now time.Time) []finding {
	return append(syncFindings(a), holdFinding(a.Status.Hold, now), recreatedFinding(a))
}

func recreatedFinding(a *addons.Addon) finding {
	warning := a.DataLossWarning()
	if warning == "" {
		return finding{alert: dataRecreated, message: "the recreated objects were acknowledged"}
	}
	// The newest object with data is listed first.
	newest := a.Status.Recreated[0]
	return finding{alert: dataRecreated, active: true, episode: fmt.Sprint(newest.Object, newest.At.Unix()), message: warning}
}

func holdFinding(hold *addons.Hold, now time.Time) finding {
	if hold == nil || hold.Since == nil {
		return finding{alert: holdOverdue, message: "the change is no longer held"}
	}
	overdue := cmp.Or(hold.Until, hold.Since).Add(holdGrace)
	if hold.Reason == addons.HoldFreeze {
		overdue = hold.Since.Add(freezeGrace)
	}
	f := finding{alert: holdOverdue, active: now.After(overdue), message: "waiting since " + hold.Since.UTC().Format(time.RFC3339) + ": " + hold.Message}
	if f.active {
		f.grace = overdueGrace
	}
	return f
}

func syncFindings(a *addons.Addon) []finding {
	s := &a.Status
	switch {
	case s.Phase == addons.PhaseError, s.Phase == addons.PhaseBlocked:
		return []finding{{alert: syncFailed, active: true, message: s.Message}}
	case s.Phase == addons.PhaseSynced:
		message := text.Joined("synced", s.Revision)
		return []finding{{alert: syncFailed, message: message}, {alert: approvalNeeded, message: message}, {alert: rolledBack, message: message}}
	case s.Phase != addons.PhaseOutOfSync:
		return nil
	}
	if _, requested := a.RollbackRequest(); s.Rollback != nil && !requested {
		// After a rollback, the Addon's pending plan would reapply the very source that was rolled back. Report
		// the rollback, and do not ask anyone to approve that plan.
		message := text.Joined(fmt.Sprintf("rolled back to revision %d", s.Rollback.Revision), s.Rollback.Reason)
		return []finding{
			{alert: syncFailed, message: message}, {alert: approvalNeeded, message: message},
			{alert: rolledBack, active: true, episode: fmt.Sprint(s.Rollback.Revision, s.Rollback.SourceHash), message: message},
		}
	}
	if s.Plan == nil || s.Plan.Hash == "" || s.Plan.Hash == a.Spec.Approve {
		return nil
	}
	return []finding{{alert: syncFailed, message: s.Message}, {alert: approvalNeeded, active: true, episode: s.Plan.Hash, message: s.Message}}
}

func gitSyncFindings(g *addons.GitSync) []finding {
	ready := meta.FindStatusCondition(g.Status.Conditions, addons.ConditionReady)
	if ready == nil {
		return nil
	}
	failing := ready.Status == metav1.ConditionFalse && ready.Reason != "RemovalNeedsApproval" && ready.Reason != "WaitingForDeletion"
	approval := finding{alert: approvalNeeded, message: ready.Message}
	if p := g.Status.PendingRemoval; p != nil {
		approval.active, approval.episode = true, p.Hash
		approval.message = fmt.Sprintf("removing %d add-ons at once needs approval: %s", len(p.Addons), strings.Join(p.Addons, ", "))
	}
	return []finding{{alert: gitSyncFailing, active: failing, message: ready.Message}, approval}
}

func poolFindings(p *crawl.ProxyPool) []finding {
	if c := meta.FindStatusCondition(p.Status.Conditions, crawl.ConditionListLoaded); c != nil && c.Status == metav1.ConditionFalse {
		return []finding{{alert: poolStalled, active: true, message: c.Message}}
	}
	ready := meta.FindStatusCondition(p.Status.Conditions, crawl.ConditionReady)
	if ready == nil || slices.Contains([]string{"Scaling", "Progressing", "RollingUpdate", "Deleting"}, ready.Reason) {
		return nil
	}
	f := finding{alert: poolStalled, active: ready.Status == metav1.ConditionFalse, message: ready.Message}
	if ready.Reason == crawl.ReasonProxiesFailing && p.Status.ReadyReplicas > 0 {
		f.grace = failingMembersGrace
	}
	// A pool with a list stays Ready while it has one Ready member. Many lists always have a few dead entries, so
	// each quarter of the list is an episode of its own. Otherwise those entries would hide a later outage.
	if s := p.Status; !f.active && s.ReadyReplicas < s.DesiredReplicas {
		f.active, f.grace, f.episode = true, failingMembersGrace, fmt.Sprint(4*s.ReadyReplicas/s.DesiredReplicas)
	}
	return []finding{f}
}

func providerFindings(h *crawl.ProviderHealth) []finding {
	if h.Status.Ready != metav1.ConditionTrue && h.Status.Ready != metav1.ConditionFalse {
		return nil
	}
	message := h.Status.Summary + " targets are ready"
	for _, t := range h.Status.Targets {
		if !t.Ready {
			message += "; " + text.Joined(t.Name, cmp.Or(t.Message, t.Reason))
		}
	}
	return []finding{{alert: providerDown, active: h.Status.Ready == metav1.ConditionFalse, message: message}}
}

// consolePath returns the path of the subject's page in the console.
func (s subject) consolePath(f finding) string {
	if f.alert == dailyLimit || f.alert == monthlyLimit {
		return "/usage"
	}
	switch s.Kind {
	case kindComponent:
		return "/"
	case "Addon":
		if f.alert == approvalNeeded && f.active {
			return "/addons/" + s.Name + "#changes"
		}
		return "/addons/" + s.Name
	case "GitSync":
		return "/git"
	case "ProxyPool":
		return "/pools/" + s.Namespace + "/" + s.Name
	}
	return "/providers"
}
