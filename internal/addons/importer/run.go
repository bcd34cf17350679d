package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"example.com/fairlead/internal/addons/cluster"
)

// Run imports the apps, and prints the report and the commands that hand them over.
func (o *Options) Run(ctx context.Context, stdin io.Reader, stdout io.Writer) error {
	out, err := filepath.Abs(o.Out)
	if err != nil {
		return err
	}

	im := &importer{Options: o, outputCopy: workingCopy(out), catalog: newCatalog(), expansion: expansionBudget()}
	if top, err := filepath.EvalSymlinks(im.outputCopy); err == nil && im.outputCopy != "" {
		im.outputCopy = top
	}
	apps, err := im.discover(ctx, stdin)
	if err = cmp.Or(ctx.Err(), err); err != nil {
		return err
	}
	for _, name := range o.names {
		if !slices.ContainsFunc(apps, func(a *app) bool { return a.is(name) }) {
			return fmt.Errorf("no app is named %s", name)
		}
	}
	if !slices.ContainsFunc(apps, func(a *app) bool { return a.selected }) {
		return errors.New(strings.Join(append([]string{"found no Argo CD Application, Flux Kustomization or HelmRelease, or Helm release"}, im.gaps...), "; "))
	}
	im.blockLostProtections(apps)
	clusters := im.byCluster(apps)
	for dir, apps := range clusters {
		finish(dir, apps)
	}

	if o.PrintSecrets {
		return printSecrets(stdout, apps)
	}
	for _, a := range slices.DeleteFunc(slices.Clone(apps), func(a *app) bool { return !a.imported() }) {
		if err := a.write(); err != nil {
			return fmt.Errorf("write the definition of %s: %w", a, err)
		}
	}
	return im.report(stdout, apps, clusters)
}

// discover finds all apps and converts them to add-ons. An app is a unit that Argo CD, Flux or Helm deploys.
// Parents come before their children in the result.
func (im *importer) discover(ctx context.Context, stdin io.Reader) (apps []*app, err error) {
	if err := im.readInput(stdin); err != nil {
		return nil, err
	}
	if im.live == nil {
		im.roots = im.discoverFiles(ctx)
	} else {
		im.observeControllers(ctx)
		im.roots, err = im.discoverCluster(ctx)
	}
	if err != nil {
		return nil, err
	}
	im.linkDeployers()
	apps = flatten(im.roots)
	im.selectNamed(apps)

	if im.live != nil {
		im.findDecrypted(apps)
	}

	for _, a := range apps {
		a.checkVariables(a.variables, a.rendered...)
		im.noteFluxOperator(a)

		if a.kind == kindKustomization {
			im.applyDefaultAccount(a, kustomizeController)
		}
		a.omitGitOpsObjects()
		im.omitOldTool(a)
		a.carryHookTimeout()
		a.combineSources()
		im.applyProject(a)
		if a.kind == kindHelmRelease && !a.undeployed {
			im.convertHelmRelease(a)
		}

		im.noteConstants(a)
		im.checkReady(ctx, a)

		if im.live != nil {
			im.refuseDecrypted(a)
		} else if len(a.addons) > 0 && a.kind != kindFile {
			a.refuseCiphertext()
		}
	}
	if im.live == nil {
		return apps, nil
	}
	return apps, im.finishCluster(ctx)
}

// readInput reads the files that the flags name, and connects to the cluster if -f names none.
func (im *importer) readInput(stdin io.Reader) error {
	if err := im.readFiles(stdin); err != nil {
		return err
	}
	if err := im.readClusters(); err != nil {
		return fmt.Errorf("--%s: %w", FlagClusters, err)
	}

	if len(im.RootValuesFiles) > 0 && (im.live != nil || len(im.Files) == 0) {
		return errors.New("--" + FlagRootValues + " is for an import from files; the cluster has the rendered apps")
	}
	if err := im.readRootValues(); err != nil {
		return fmt.Errorf("--%s: %w", FlagRootValues, err)
	}

	if len(im.Files) == 0 {
		return im.connect()
	}
	return nil
}

func (im *importer) connect() error {
	kubeconfig, err := im.Kubeconfig()
	if err != nil {
		return err
	}

	config, err := kubeconfig.ClientConfig()
	if err != nil {
		return fmt.Errorf("find the Kubernetes cluster (pass --kubeconfig, or -f to read files): %w", err)
	}
	config.QPS = -1
	im.live = newLive()
	im.live.Cluster, err = cluster.Open(config, "")
	return err
}

// selectNamed narrows the selection to the apps that are named on the command line, and their descendants.
func (im *importer) selectNamed(apps []*app) {
	for _, a := range apps {
		a.selected = a.selected && (im.named(a.ref) || a.parent != nil && a.parent.selected)
	}
}

func (o *Options) named(r ref) bool { return len(o.names) == 0 || slices.ContainsFunc(o.names, r.is) }

func (r ref) is(name string) bool { return name == r.name || name == r.namespace+"/"+r.name }

// byCluster groups apps by their output directory. If there are several clusters, each gets a subdirectory.
func (im *importer) byCluster(apps []*app) map[string][]*app {
	selected := map[string]bool{}
	for _, a := range apps {
		if a.selected && !a.undeployed && a.kind != kindFile {
			selected[a.cluster] = true
		}
	}
	clusters := map[string][]*app{}
	for _, a := range apps {
		dir := im.Out
		if len(selected) > 1 || !selected[a.cluster] {
			dir = filepath.Join(dir, label(a.cluster))
		}
		clusters[dir] = append(clusters[dir], a)
	}
	return clusters
}

// finish completes the add-ons of one cluster: it assigns their names, sets their dependencies and formats their
// definitions.
func finish(dir string, apps []*app) {
	seen := map[placed]bool{}
	for _, a := range apps {
		if a.kind == kindFile || a.undeployed {
			continue
		}
		if seen[placed{a.ref, a.cluster}] {
			a.addons = nil
			a.refuse("it is defined twice; name the file that is deployed with -f")
		}
		seen[placed{a.ref, a.cluster}] = true
	}
	assignNames(apps)
	defined := definedIn(dir)
	for _, a := range apps {
		a.notePrivate()
		a.settleIdentity()
		a.confineCredentials()
		// format also validates the definitions, and excludes an invalid app from the import. Call it once before
		// link, below, so that no add-on gets a dependency on such an app.
		a.format()
		a.checkFiles(dir, defined)
	}
	dedupeNamespaceMetadata(apps)
	link(apps)
	for _, a := range apps {
		a.format()
	}
}
