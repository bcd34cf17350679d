package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"example.com/fairlead/activities/addon/cluster"
	"example.com/fairlead/api/kube"
)

func (o *options) run(ctx context.Context, stdin io.Reader, stdout io.Writer) error {
	out, err := filepath.Abs(o.out)
	if err != nil {
		return err
	}
	im := &importer{options: o, outputCopy: workingCopy(out)}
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
		return errors.New("found no Argo CD Application, Flux Kustomization or HelmRelease, or Helm release")
	}
	clusters := im.byCluster(apps)
	for dir, apps := range clusters {
		finish(dir, apps)
	}
	if o.printSecrets {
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
// discover reads the files given with the -f flag, or the cluster if there are none. Parents come before their
// children in the result.
func (im *importer) discover(ctx context.Context, stdin io.Reader) (apps []*app, err error) {
	if len(im.files) > 0 {
		if err = im.readFiles(stdin); err == nil {
			im.roots = im.discoverFiles(ctx)
		}
	} else if err = im.connect(); err == nil {
		im.roots, err = im.discoverCluster(ctx)
	}
	if err != nil {
		return nil, err
	}
	im.linkDeployers()
	apps = flatten(im.roots)
	im.selectNamed(apps)
	for _, a := range apps {
		a.noteFluxOperator()
		a.omitGitOpsObjects()
		a.combineSources()
		if a.kind == kindHelmRelease && !a.undeployed {
			im.convertHelmRelease(a)
		}
	}
	if im.live == nil {
		return apps, nil
	}
	return apps, im.finishCluster(ctx)
}

func (im *importer) connect() error {
	config, err := kube.Load(im.kubeconfig)
	if err != nil {
		return fmt.Errorf("find the Kubernetes cluster (pass --kubeconfig, or -f to read files): %w", err)
	}
	im.live = &live{}
	im.live.Cluster, err = cluster.Open(config, "")
	return err
}

// selectNamed narrows the selection to the apps that are named on the command line, and their descendants.
func (im *importer) selectNamed(apps []*app) {
	for _, a := range apps {
		a.selected = a.selected && (im.named(a.ref) || a.parent != nil && a.parent.selected)
	}
}

func (o *options) named(r ref) bool { return len(o.names) == 0 || slices.ContainsFunc(o.names, r.is) }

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
		dir := im.out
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
	for i, a := range apps {
		if a.kind != kindFile && !a.undeployed && slices.ContainsFunc(apps[:i], func(b *app) bool { return b.ref == a.ref && b.cluster == a.cluster && !b.undeployed }) {
			a.addons = nil
			a.refuse("it is defined twice; name the file that is deployed with -f")
		}
	}
	assignNames(apps)
	defined := definedIn(dir)
	for _, a := range apps {
		a.notePrivate()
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

// report prints one line per app. For each cluster, it then prints the commands that hand the apps over from
// Argo CD, Flux or Helm to Fairlead.
func (im *importer) report(w io.Writer, apps []*app, clusters map[string][]*app) error {
	var b strings.Builder
	for _, remark := range im.remarks {
		b.WriteString("note: " + oneLine(remark) + "\n")
	}
	counts := summarize(&b, apps)
	_, _ = fmt.Fprintf(&b, "\n%d ready, %d blocked, %d skipped\n", counts["ready"], counts["blocked"], counts["skipped"])
	for _, dir := range slices.Sorted(maps.Keys(clusters)) {
		if script := im.handoverScript(dir, clusters[dir]); script != "" {
			_, _ = fmt.Fprintf(&b, "\n%s\n%s", comment("Hand-over of the add-ons in %s", dir), script)
		}
	}
	if _, err := io.WriteString(w, b.String()); err != nil {
		return err
	}
	if counts["ready"] == 0 && counts["blocked"] > 0 {
		return errors.New("no app could be imported")
	}
	return nil
}

// summarize writes the notes that many apps share, then one line per app. It returns the number of apps in each
// state.
func summarize(b *strings.Builder, apps []*app) map[string]int {
	shared := sharedNotes(apps)
	for _, note := range slices.Sorted(maps.Keys(shared)) {
		_, _ = fmt.Fprintf(b, "note for %d apps, repeated in their definitions: %s\n", shared[note], oneLine(note))
	}
	counts := map[string]int{}
	for _, a := range apps {
		if state, line := a.summary(shared); state != "" && a.selected {
			counts[state]++
			_, _ = fmt.Fprintf(b, "%-8s %s\n", state, oneLine(line))
		}
	}
	return counts
}

// summary returns the app's state and its line in the report, without the shared notes. The state is empty for a
// Kustomization that was merged into a HelmRelease's add-on, because the HelmRelease's line covers both.
func (a *app) summary(shared map[string]int) (state, line string) {
	line = a.String()
	if a.parent != nil && a.parent.mergedInto == a {
		line += " with " + a.parent.String()
	}
	switch {
	case a.mergedInto != nil:
		return "", ""
	case len(a.problems) > 0:
		return "blocked", line + ": " + strings.Join(a.problems, "; ")
	case len(a.addons) == 0:
		return "skipped", line + ": " + a.skipped
	}
	var files []string
	for _, d := range a.addons {
		files = append(files, d.file)
	}
	notes := slices.DeleteFunc(slices.Clone(a.notes), func(note string) bool { return shared[note] > 0 })
	return "ready", strings.Join(append([]string{line + " -> " + strings.Join(files, ", ")}, notes...), "; note: ")
}
