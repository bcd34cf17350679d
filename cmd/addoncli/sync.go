package addoncli

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/cmd/contexts"
	"example.com/fairlead/internal/pkg/text"
)

const (
	flagInstalls      = "installs"
	flagPlan          = "plan"
	flagWait          = "wait"
	flagWaitForWrites = "wait-for-writes"
	flagTimeout       = "timeout"
)

// hashLength is the length of a plan hash, and minHash its shortest accepted prefix.
const hashLength, minHash = 52, 8

// freezeTimeout bounds a request whose only result is a warning.
const freezeTimeout = 5 * time.Second

// syncOptions holds the flags of `sync`.
type syncOptions struct {
	commands
	installs   bool
	plan       string
	wait       bool
	writesOnly bool
	yes        bool
	timeout    time.Duration
}

func (c commands) sync() *cobra.Command {
	s := syncOptions{commands: c}
	cmd := &cobra.Command{
		Use:   "sync (NAME | --installs)",
		Short: "Read git and sync an add-on, or approve its pending plan",
		Long: `Reads the add-on's definition and source from git. An automatic add-on applies what it finds.
If a plan waits for approval, the command shows it and asks. In a script or with --yes, a risky plan
needs --plan with its hash.`,
		Example: `  fairlead addon sync longhorn
  fairlead addon sync longhorn --plan "$(fairlead addon diff longhorn -o json | jq -r .hash)" --wait
  fairlead addon sync longhorn --wait --timeout 10m
  fairlead addon sync longhorn --context 'prod-*' --wait
  fairlead addon sync --installs --context prod-ap --wait`,
		Args: s.checkArgs,
	}
	f := cmd.Flags()
	f.StringVar(&s.plan, flagPlan, "", "`hash` of the plan to approve")
	f.BoolVar(&s.installs, flagInstalls, false, "approve the first install of each add-on that asks, as in a new cluster")
	cmd.MarkFlagsMutuallyExclusive(flagInstalls, flagPlan)
	f.BoolVar(&s.wait, flagWait, false, "wait until the release is applied and healthy")
	f.BoolVar(&s.writesOnly, flagWaitForWrites, false, "wait until the release is applied, but not for its health or tests")
	cmd.MarkFlagsMutuallyExclusive(flagWait, flagWaitForWrites)
	f.BoolVarP(&s.yes, flagYes, "y", false, "approve without asking, unless the plan requires its hash")
	f.DurationVar(&s.timeout, flagTimeout, defaultSyncTimeout, "maximum `duration` of --wait, and of waiting for a running sync")

	return contexts.AllowSeveral(c.withAPI(cmd, s.run), s.runSeveral, flagPlan, flagInstalls)
}

func (s *syncOptions) checkArgs(cmd *cobra.Command, args []string) error {
	switch {
	case !s.installs:
		return requireName("sync NAME")(cmd, args)
	case len(args) > 0:
		return fmt.Errorf("pass either --%s or an add-on's name", flagInstalls)
	}

	return nil
}

func (s *syncOptions) run(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
	if s.installs {
		return s.approveInstalls(ctx, api, cmd)
	}

	before, err := s.awaitReconciled(ctx, api, args[0], cmd.PrintErrln)
	if err == nil && s.plan == "" && waitsBehindSync(before) {
		before, err = s.awaitOwnChange(ctx, api, before, cmd.PrintErrln)
	}

	if err != nil {
		return err
	}

	if s.plan != "" {
		return s.approve(ctx, api, cmd, before)
	}

	return s.fetchAndSync(ctx, api, cmd, before)
}

// approve approves the plan that --plan names, or else the pending one.
func (s *syncOptions) approve(ctx context.Context, api *client.Client, cmd *cobra.Command, before client.AddonDetails) error {
	name := before.Name

	plan, err := s.resolvePlan(before.Addon)
	if err != nil {
		return err
	}

	if plan == "" && before.Phase == phaseSynced {
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "add-on %s is already in sync%s\n", name, text.Printable(healthSuffix(before.Addon)))
		return err
	}

	if err := s.confirm(ctx, api, cmd, before, plan); err != nil {
		return err
	}

	approved, err := api.Sync(ctx, name, plan)
	if err != nil {
		return err
	}

	if _, err := fmt.Fprintln(cmd.OutOrStdout(), describeApproval(before, approved)); err != nil {
		return err
	}

	if !s.waits() {
		warnIfFrozen(ctx, api, cmd.PrintErrln)
		return s.checkReleased(ctx, api, before.Addon, cmd.PrintErrln)
	}

	f := s.watcher(api, before, approved, cmd.PrintErrln)
	if plan == client.NoPlan {
		f.retried = before.NextTry
	}

	return f.follow(ctx, s.timeout)
}

func (s *syncOptions) waits() bool { return s.wait || s.writesOnly }

// watcher returns the watcher of what follows the given state of an add-on.
func (s *syncOptions) watcher(api *client.Client, before client.AddonDetails, approved client.Approval, progress func(...any)) *syncWatcher {
	return &syncWatcher{
		api: api, name: before.Name, approved: approved, poll: s.poll, print: progress, uid: before.UID, last: latestSync(before.History),
		awaitsHealth: s.wait,
	}
}

// awaitOwnChange is awaitNextPlan, but fails if the plan is for a later change. The wait can be long, and the caller has
// not asked to approve what arrived during it. The wait counts towards the timeout.
func (s *syncOptions) awaitOwnChange(ctx context.Context, api *client.Client, before client.AddonDetails, warn func(...any)) (client.AddonDetails, error) {
	began := time.Now()

	a, content, err := s.awaitNextPlan(ctx, api, before, s.timeout, warn)
	if err != nil {
		return a, fmt.Errorf("nothing was approved, because %w", err)
	}

	s.timeout -= time.Since(began).Truncate(time.Second)

	isOtherEdit := a.Generation != before.Generation
	isOtherContent := content != "" && a.Plan.ContentHash != content

	if (isOtherEdit || isOtherContent) && offersPlan(a) {
		return a, fmt.Errorf("nothing was approved, because add-on %s changed during the wait: review its plan with fairlead addon diff %[1]s", a.Name)
	}

	return a, nil
}

// confirm obtains consent for the plan with the given hash. A person who has not named it sees it first. A script has not
// seen it, and so cannot approve a plan that requires its hash.
func (s *syncOptions) confirm(ctx context.Context, api *client.Client, cmd *cobra.Command, a client.AddonDetails, plan string) error {
	// A retry approves nothing new.
	if plan != a.Plan.Hash || (!offersPlan(a) && !a.RequiresHash) {
		return nil
	}

	named := s.plan != ""
	attended := !s.yes && s.attended(cmd)

	if attended && !named {
		if err := s.showPlan(ctx, api, cmd, a.Addon); err != nil {
			return err
		}
	}

	if a.Rejected != "" {
		cmd.PrintErrln("warning: this plan includes a rejected change: " + text.Printable(a.Rejected))
		cmd.PrintErrln("to apply only the rest, revert that change in git first")
	}

	switch {
	case attended && (!named || a.Rejected != ""):
		return cli.Continue(cmd)
	case a.RequiresHash && !named:
		return fmt.Errorf("add-on %s is %s\n%w", a.Name, describePhase(a.Addon), hashRequired(contexts.Named(cmd.Flags()), a))
	}

	return nil
}

// showPlan prints the pending plan of a for a command that is about to approve it. It fails if another plan is pending by now.
func (c commands) showPlan(ctx context.Context, api *client.Client, cmd *cobra.Command, a client.Addon) error {
	text, err := api.PlanText(ctx, a.Name)
	if err != nil {
		return err
	}

	if !bytes.Contains(text, []byte("\nplan "+a.Plan.Hash+":")) {
		return fmt.Errorf("nothing was approved, because the plan of add-on %s has just changed: run the command again", a.Name)
	}

	// Drop the last line, which tells the user how to approve the plan.
	return c.writePlan(cmd, text[:bytes.LastIndexByte(bytes.TrimSpace(text), '\n')+1])
}

// hashRequired returns the refusal of a request without a hash. Its command acts on the named context, if any.
func hashRequired(cluster string, a client.AddonDetails) error {
	err := client.HashRequired(a.Name, a.Plan.Hash)
	if cluster != "" {
		return fmt.Errorf("%w %s", err, contextFlag(cluster))
	}

	return err
}

// warnIfFrozen reports a freeze, which no approval overrides. The status cannot show it, because that has only the first
// reason for a wait. The command still succeeds, because the approval is stored.
func warnIfFrozen(ctx context.Context, api *client.Client, warn func(...any)) {
	ctx, cancel := context.WithTimeout(ctx, freezeTimeout)
	defer cancel()

	// An API of an early release has no freeze.
	if freeze, err := api.Frozen(ctx); err == nil && freeze.Frozen {
		warn("warning: add-ons are frozen, so no plan is applied until `fairlead unfreeze`: " + text.Printable(freeze.Reason))
	}
}

// checkReleased fails if the add-on waited for a dependency before the approval, and still does.
func (s *syncOptions) checkReleased(ctx context.Context, api *client.Client, before client.Addon, warn func(...any)) error {
	if before.WaitingFor != waitingForDependencies {
		return nil
	}

	after, err := s.awaitReconciled(ctx, api, before.Name, warn)
	if err != nil || after.WaitingFor != waitingForDependencies || after.ObservedGeneration < after.Generation {
		return err
	}

	return fmt.Errorf("the plan is not applied yet: add-on %s %s; the approval remains valid, and --%s waits for the sync", before.Name, text.Printable(after.Message), flagWait)
}

func describeApproval(before client.AddonDetails, approved client.Approval) string {
	if before.Phase == phaseSyncing && approved.Plan == before.Plan.Hash && !offersPlan(before) {
		return fmt.Sprintf("plan %s of add-on %s is already being applied, and no newer change waits", approved.Plan, before.Name)
	}

	switch approved.Plan {
	case "":
		if before.WaitingFor == waitingForRetry {
			return "requested a retry of add-on " + before.Name
		}

		return "requested another run of the tests of add-on " + before.Name
	case before.Plan.Hash:
		return fmt.Sprintf("approved plan %s of add-on %s (%s)", approved.Plan, before.Name, summarizePlan(before.Plan))
	}

	return fmt.Sprintf("approved plan %s of add-on %s", approved.Plan, before.Name)
}

// resolvePlan returns the full hash of the plan to approve, client.NoPlan for a retry, or "" if none is named or pending.
func (s *syncOptions) resolvePlan(a client.Addon) (string, error) {
	prefix := strings.TrimSuffix(s.plan, "…") // `addon history` ends a truncated hash with "…"
	pending := a.Plan.Hash

	switch {
	case s.plan == "" && pending == "" && a.WaitingFor == waitingForRetry:
		return client.NoPlan, nil
	case s.plan == "":
		// Send the hash explicitly. Without a hash, the API approves whichever plan is pending, so a retried
		// request could approve a newer plan.
		return pending, nil
	case len(prefix) >= hashLength:
		// Let the API check a full hash. Besides the pending plan, the API accepts a plan that was already
		// approved and applied, so that the command can be repeated.
		return prefix, nil
	case pending == "":
		return "", fmt.Errorf("add-on %s has no pending plan: it is %s", a.Name, describePhase(a))
	case len(prefix) < minHash:
		return "", fmt.Errorf("--%s needs the first %d characters of a hash, or more: the pending plan is %s", flagPlan, minHash, pending)
	case !strings.HasPrefix(pending, prefix):
		return "", fmt.Errorf("plan %s of add-on %s is not pending; the pending plan is %s: review it with fairlead addon diff %s before approving",
			prefix, a.Name, pending, a.Name)
	}

	return pending, nil
}
