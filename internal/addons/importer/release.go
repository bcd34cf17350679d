package importer

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"helm.sh/helm/v3/pkg/chart"
	"helm.sh/helm/v3/pkg/helmpath"
	"helm.sh/helm/v3/pkg/release"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/fileutil"
)

// readReleases adds the Helm releases that no HelmRelease manages to l.apps. The object of such an app is the
// metadata of its newest record, which has the marks of any tool that runs Helm.
func (l *live) readReleases(ctx context.Context) error {
	if l.Cluster == nil {
		return nil
	}
	var secrets metav1.PartialObjectMetadataList
	secrets.APIVersion, secrets.Kind = "v1", "SecretList"
	if err := l.Client.List(ctx, &secrets, client.MatchingLabels{"owner": "helm"}); err != nil {
		return fmt.Errorf("list Helm's release Secrets: %w", err)
	}
	slices.SortFunc(secrets.Items, func(a, b metav1.PartialObjectMetadata) int {
		x, y := a.Labels["version"], b.Labels["version"]
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Labels["name"], b.Labels["name"]), len(y)-len(x), cmp.Compare(y, x))
	})
	for _, secret := range secrets.Items {
		id := ref{kindRelease, secret.Namespace, secret.Labels["name"]}
		if known := l.byRef[id]; known != nil && known.release == id {
			continue
		}
		fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&secret)
		if err != nil {
			return fmt.Errorf("read %s: %w", id, err)
		}
		a := &app{ref: id, release: id, object: object{Unstructured: &unstructured.Unstructured{Object: fields}}}
		l.apps, l.byRef[id] = append(l.apps, a), a
	}
	for _, a := range l.apps {
		if a.release.name != "" && len(a.contents) == 0 && a.deploysHere() { // only newer HelmReleases have an inventory
			l.readRecord(ctx, a)
		}
	}
	return nil
}

// readRecord takes an app's contents from the manifest of its Helm release.
func (l *live) readRecord(ctx context.Context, a *app) {
	record, err := l.HelmRelease(ctx, a.release.namespace, a.release.name)
	if err == nil && record != nil && record.Info.Status != release.StatusUninstalled {
		var rendered manifest.Set
		rendered, err = source.HelmObjects(record, l.Scope())
		for _, o := range rendered.Objects {
			a.contents = append(a.contents, object{Unstructured: o.Unstructured})
		}
	}
	if err != nil {
		a.refuse("%v", err)
	} else if a.kind == kindRelease {
		l.records[a] = record
	}
}

func (im *importer) convertRelease(a *app, record *release.Release) {
	switch status := record.Info.Status; {
	case status == release.StatusUninstalled:
		a.skipped = "it is uninstalled"
		return
	case record.Chart == nil || record.Chart.Metadata == nil:
		a.refuse("its record has no chart")
		return
	case im.skipsRelease(a, record.Chart.Metadata.Name):
		return
	case status != release.StatusDeployed:
		a.refuse("revision %d is %s; repair it with helm", record.Version, status)
	}
	secrets, err := classifierFor(record)
	if err != nil {
		a.refuse("%v", err)
	}
	d := newAddon(addons.AddonSpec{Namespace: a.namespace, ReleaseName: a.name, CreateNamespace: true, Prune: true, CRDs: addons.CRDsCreate})
	d.chart = true
	d.values, d.private = secrets.split(record.Config)
	d.Spec.Source = im.chartSource(a, record.Chart.Metadata)
	a.addons = []*addon{d}
}

// chartSource finds the repository or folder that a Helm release's chart came from, which Helm does not record. It
// consults the --chart-repo flags (im.chartRepos) and the user's Helm repositories.
func (im *importer) chartSource(a *app, c *chart.Metadata) addons.AddonSource {
	url := cmp.Or(im.chartRepos[a.namespace+"/"+a.name], im.chartRepos[a.name], im.chartRepos[c.Name])
	if url != "" && !strings.Contains(url, "://") {
		return im.localChart(a, url)
	}
	if url == "" {
		found := im.helmRepositories(c)
		if url = cmp.Or(append(found, im.chartRepos[""])...); len(found) > 1 {
			a.refuse("%s %s is in several repositories (%s); pass --%s %s=URL", c.Name, c.Version, strings.Join(found, ", "), FlagChartRepo, c.Name)
		}
	}
	if url == "" {
		a.refuse("Helm does not record where %s %s is from; pass --%s %s=URL, or run helm repo add", c.Name, c.Version, FlagChartRepo, c.Name)
	}
	if url = strings.TrimSuffix(url, "/"); strings.HasPrefix(url, "oci://") && path.Base(url) == c.Name {
		url = strings.TrimSuffix(url, "/"+c.Name) // the user gave the chart's URL, as for helm install; Repo must omit the name
	}
	return addons.AddonSource{Helm: &addons.HelmSource{Repo: url, Chart: c.Name, Version: c.Version}}
}

// localChart returns a git source for the unpacked chart in dir. The chart must be in the git working copy to
// which the definitions are written (im.outputCopy).
func (im *importer) localChart(a *app, dir string) addons.AddonSource {
	absolute, _ := filepath.Abs(dir) // on failure, the check below reports a missing chart
	relative, err := filepath.Rel(im.outputCopy, absolute)
	if _, missing := os.Stat(filepath.Join(absolute, chartFile)); missing != nil || err != nil || !filepath.IsLocal(relative) {
		a.refuse("--%s: %s must be a URL, or an unpacked chart in the git working copy that contains --%s", FlagChartRepo, dir, FlagOut)
	}
	return addons.AddonSource{Git: &addons.GitSource{Path: filepath.ToSlash(relative)}}
}

// helmRepositories returns the URLs of the user's Helm repositories whose cached index has the chart.
func (im *importer) helmRepositories(c *chart.Metadata) (urls []string) {
	if im.indexes == nil {
		im.indexes = loadIndexes()
	}
	for url, index := range im.indexes {
		if slices.Contains(index.Entries[c.Name], indexEntry{c.Version, c.Description}) {
			urls = append(urls, url)
		}
	}
	slices.Sort(urls)
	return urls
}

// index is the part of a repository's index.yaml that identifies its charts.
type index struct{ Entries map[string][]indexEntry }

type indexEntry struct{ Version, Description string }

// loadIndexes reads the cached indexes of the user's Helm repositories. It skips missing or damaged files,
// because the user can still name the repository with --chart-repo.
func loadIndexes() map[string]index {
	read := func(name string, into any) {
		text, _ := os.ReadFile(name) // #nosec G304 G703 -- the user's Helm configuration
		_ = fileutil.DumpYAML.Read(text).UnmarshalV2(into)
	}
	var config struct{ Repositories []struct{ Name, URL string } }
	read(cmp.Or(os.Getenv("HELM_REPOSITORY_CONFIG"), helmpath.ConfigPath("repositories.yaml")), &config)
	cache := cmp.Or(os.Getenv("HELM_REPOSITORY_CACHE"), helmpath.CachePath("repository"))
	indexes := map[string]index{}
	for _, repository := range config.Repositories {
		var cached index
		read(filepath.Join(cache, helmpath.CacheIndexFile(repository.Name)), &cached)
		indexes[strings.TrimSuffix(repository.URL, "/")] = cached
	}
	return indexes
}
