package backup

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"filippo.io/age"
	"github.com/spf13/cobra"
	"golang.org/x/term"
	"sigs.k8s.io/controller-runtime/pkg/client"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/cmd/cli/explain"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/kube"
)

const remedyAPI = "Set FAIRLEAD_API_URL and FAIRLEAD_TOKEN_FILE to this installation's API and operator token; a new installation has new tokens."

type restoreOptions struct {
	servers
	identityFile, clusterID   string
	only                      []string
	maxSize                   uint32
	yes, dryRun, newInstances bool
	overwrite, filesOnly      bool
	takeOver                  bool
}

// RestoreCommand returns the restore command.
func RestoreCommand() *cobra.Command {
	var o restoreOptions
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Restore a backup into an installed Fairlead",
		Long: `Restores a file that fairlead backup wrote. Workers may be running. If the command is
interrupted, run it again. It refuses a damaged file, and a cluster with different live
state, before it writes anything.

In another cluster, it takes over the running instances, the generated tokens and the CA.
Stop the old installation first, and agree at the prompt or pass --take-over; --yes is not
enough. For a drill, pass --new-instances, which takes over nothing.

With --only, it restores the selected objects and what they need, and ignores the rest.`,
		Example: `  fairlead restore fairlead.backup --dry-run
  fairlead restore fairlead.backup
  fairlead restore fairlead.backup --take-over      # without a prompt
  fairlead restore fairlead.backup --only pool/eu --only addon/db
  fairlead restore fairlead.backup --new-instances  # a staging copy
  fairlead restore --cluster-id ID                  # after a restore by Velero or kubectl`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.yes = o.yes || o.takeOver

			switch {
			case (len(args) == 0) == (o.clusterID == ""):
				return errors.New("name either the FILE to restore or --" + flagClusterID)
			case len(args) == 0:
				return o.setClusterID(cmd)
			case o.filesOnly:
				return o.restoreFilesOnly(cmd, args[0])
			}
			return o.restore(cmd, args[0])
		},
	}
	f := cmd.Flags()
	o.addFlags(f)
	f.StringVar(&o.identityFile, flagIdentity, "", "`file` with the age private key of an encrypted backup")
	f.StringVar(&o.clusterID, flagClusterID, "", "restore no file, and only take over the instances of the cluster with this `ID`")
	f.BoolVar(&o.newInstances, flagNewInstances, false, "create new instances instead of taking over those of the old installation, which may keep running")
	f.StringArrayVar(&o.only, "only", nil, "restore only this `selection`: KIND, KIND/NAME, KIND/NAMESPACE/NAME, cooldowns, timeline or usage; may be repeated")
	f.Uint32Var(&o.maxSize, flagMaxSize, defaultMaxSize, "refuse a file that expands to more than this many `MiB`")
	f.BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation, and refuse to take over without --"+flagTakeOver)
	f.BoolVar(&o.takeOver, flagTakeOver, false, "take over the instances, generated tokens and CA of the saved installation, which must be stopped if it is another; implies --yes")
	f.BoolVar(&o.overwrite, flagOverwrite, false, "also overwrite files in the state directory that are newer than the backup, which --yes does not")
	f.BoolVar(&o.filesOnly, flagFilesOnly, false, "only write the files into the --state-dir of a stopped fairlead server that cannot start without them")
	f.BoolVar(&o.dryRun, "dry-run", false, "check the file and the cluster, print the plan, and write nothing")
	cmd.MarkFlagsMutuallyExclusive(flagClusterID, flagNewInstances)
	cmd.MarkFlagsMutuallyExclusive(flagClusterID, "only", flagFilesOnly)
	cmd.MarkFlagsMutuallyExclusive(flagTakeOver, flagNewInstances)
	return cmd
}

func (o *restoreOptions) restore(cmd *cobra.Command, path string) error {
	ctx := cmd.Context()
	f, err := o.read(path)
	if err != nil {
		return err
	}

	c, host, err := o.cluster(cmd)
	if err != nil {
		return err
	}
	printLine(cmd, "Restoring %s, a backup of cluster %s from %s, into %s:", path, f.ClusterID, f.Created.Format(time.RFC3339), host)

	p, err := o.plan(ctx, c, f)
	if err != nil {
		return err
	}
	files, err := o.planFiles(f)
	if err != nil {
		return err
	}
	if f.only == nil && f.empty() {
		p.warn("the backup has no pools, proxies or add-ons; if you expected some, use an earlier one")
	}
	o.announce(cmd, p)
	files.announce(cmd)

	proceed, replaceCredentials, err := o.confirmPlan(cmd, p)
	if !proceed {
		return err
	}

	// The providers and their credentials must be in place before the Proxies.
	if err := o.restoreFiles(cmd, files); err != nil {
		return err
	}
	// The bans come first, so that no restored proxy is leased without them.
	bansErr := o.restoreBans(cmd, f)
	if err := p.apply(ctx, c); err != nil {
		return fmt.Errorf("%w; run the command again to continue", err)
	}
	if written := slices.Concat(p.create, p.replace); len(written) > 0 {
		printLine(cmd, "Restored %s. Follow them with: kubectl get proxypools,proxies,addons,gitsyncs --all-namespaces", count(written))
	} else if !replaceCredentials || len(p.differing) == 0 {
		printLine(cmd, "No objects were created or replaced.")
	}

	// The credentials come last, because the steps before them call the API with the installation's current token.
	return errors.Join(cmp.Or(o.restoreCooldowns(cmd, p), bansErr), p.finish(ctx, c), o.restoreRecords(cmd, c, f), p.restoreCredentials(cmd, c, replaceCredentials))
}

// plan returns a plan without conflicts.
func (o *restoreOptions) plan(ctx context.Context, c client.Reader, f *file) (*plan, error) {
	liveID, _, err := kube.ClusterID(ctx, c)
	if err != nil {
		return nil, err
	}

	foreign := liveID != f.ClusterID

	if o.newInstances {
		f.ClusterID = liveID
		f.dropInstances()
	}

	p, err := newPlan(ctx, c, f)
	if err != nil {
		return nil, err
	}

	p.foreign = foreign

	return p, cmp.Or(p.conflictError(), p.checkGenerated(ctx, c))
}

// announce prints the plan and its warnings. An unusable API is only a warning, because the
// objects can be restored without it.
func (o *restoreOptions) announce(cmd *cobra.Command, p *plan) {
	printLine(cmd, "%s", p)

	if len(p.differing) > 0 && !o.newInstances {
		printLine(cmd, "  replace  %s, only if you agree or pass --%s", listIDs(p.differing), flagTakeOver)
	}

	var parts []string
	if len(p.Usage) > 0 {
		parts = append(parts, "the "+partUsage)
	}
	if len(p.cooldowns())+len(p.Bans) > 0 {
		parts = append(parts, "the "+partCooldowns)
	}
	if len(parts) > 0 {
		err := o.withAPI(cmd, func(ctx context.Context, api *apiclient.Client) error {
			_, err := api.Proxies(ctx)
			return err
		})
		if err != nil {
			p.warn("%s cannot be restored: %v\n%s", strings.Join(parts, " and "), explain.Text(err), remedyAPI)
		}
	}
	for _, warning := range p.warnings {
		cmd.PrintErrln("warning:", warning)
	}
}

func (o *restoreOptions) restoreCooldowns(cmd *cobra.Command, p *plan) error {
	if p.Cooldowns == nil && (p.takesOver() || p.foreign || p.selects(partCooldowns)) {
		printLine(cmd, "The backup has no cooldowns, so banned proxies will be offered again.")
	}
	pending := p.cooldowns()
	if len(pending) == 0 {
		return nil
	}
	printLine(cmd, "Waiting for the API to report the address of %s with cooldowns (timeout: %s without progress).", proxyCount(len(pending)), addressWait)
	var moved int
	err := o.withAPI(cmd, func(ctx context.Context, api *apiclient.Client) (err error) {
		moved, err = restoreCooldowns(ctx, api, pending)
		return err
	})
	if err != nil {
		return partError(partCooldowns, err)
	}
	if moved > 0 {
		printLine(cmd, "Skipped cooldowns for %s whose address has changed.", proxyCount(moved))
	}
	if n := len(pending) - moved; n > 0 {
		// The message has a caveat because the API may report an address from the restored status, before a worker
		// has checked that the instance still exists.
		printLine(cmd, "Restored cooldowns for %s. A proxy whose instance turns out to be gone gets a new address and loses them.", proxyCount(n))
	}
	return nil
}

func (o *restoreOptions) read(path string) (*file, error) {
	var identities []age.Identity
	if o.identityFile != "" {
		keys, err := os.ReadFile(o.identityFile)
		if err == nil {
			identities, err = age.ParseIdentities(strings.NewReader(fileutil.Token(keys)))
		}
		if err != nil {
			return nil, fmt.Errorf("read --%s %s: %w", flagIdentity, o.identityFile, err)
		}
	}
	r, err := os.Open(path) // #nosec G304 -- the file that the operator named
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }()
	f, err := decode(r, identities, o.maxSize)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	f.dropUnusedKey()
	f.commits = map[string]string{}
	for _, g := range ofKind(f.Objects, kindGitSync) {
		f.commits[g.GetName()] = stringAt(g, "status", "commit")
	}
	if len(o.only) > 0 {
		err = f.reduce(o.only)
	}

	f.separateCredentials()

	return f, err
}

// dropUnusedKey removes the Secret storage.KeySecret from the backup if the backup has no set (a release history
// is not one). A running worker switches to a restored key only after that key has verified a stored render, plan or
// inventory. With nothing to verify, the worker would keep its own key and report the restored one as wrong.
func (f *file) dropUnusedKey() {
	isKey := func(o *object) bool { return secretType(o) == storeType && o.GetName() == storage.KeySecret }
	isSet := func(o *object) bool {
		return secretType(o) == storeType && !isKey(o) && o.GetLabels()[storage.LabelHistory] == ""
	}
	if !slices.ContainsFunc(f.Objects, isSet) {
		f.Objects = slices.DeleteFunc(f.Objects, isKey)
	}
}

// dropInstances removes the fields that link the Managed proxies to their instances, and drops their cooldowns.
// Managed pool members are removed entirely, because their pool creates new ones.
func (f *file) dropInstances() {
	dropped := map[id]bool{}
	f.Objects = slices.DeleteFunc(f.Objects, func(o *object) bool {
		if o.GroupVersionKind() != kindProxy || stringAt(o, "spec", "mode") == string(crawl.ModeExternal) {
			return false
		}
		dropped[idOf(o)] = true
		o.SetUID("")
		delete(o.Object, "status")
		return o.GetLabels()[crawl.LabelPool] != ""
	})
	f.Cooldowns = slices.DeleteFunc(f.Cooldowns, func(p proxyCooldowns) bool { return dropped[id{kindProxy, p.Namespace, p.Name}] })
}

// confirm reports whether the restore may proceed, prompting the user if necessary. It returns false and no
// error for a dry run, and an error if the user declines.
func (o *restoreOptions) confirm(cmd *cobra.Command, question string) (bool, error) {
	if o.context != "" {
		question = "On " + o.context + ": " + question
	}

	switch {
	case o.dryRun:
		printLine(cmd, "Dry run: nothing was written.")
		return false, nil
	case o.yes:
		return true, nil
	case !canPrompt(cmd):
		return false, errors.New("cannot prompt for confirmation; pass --yes to answer: " + question)
	}
	if !ask(cmd, question) {
		return false, errors.New("canceled; nothing was written")
	}
	return true, nil
}

func canPrompt(cmd *cobra.Command) bool {
	in, isFile := cmd.InOrStdin().(*os.File)
	return !isFile || term.IsTerminal(int(in.Fd())) // #nosec G115 -- a file descriptor fits an int
}

// ask prompts the user, and reports whether the answer is yes.
func ask(cmd *cobra.Command, question string) bool {
	_, _ = fmt.Fprint(cmd.OutOrStdout(), question, " [y/N] ")
	answers := make(chan string, 1)
	go func() { // the read cannot be canceled; it ends with the process
		line, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
		answers <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case <-cmd.Context().Done():
		return false
	case answer := <-answers:
		return answer == "y" || answer == "yes"
	}
}
