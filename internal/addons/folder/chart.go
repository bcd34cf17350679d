package folder

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/ignore"

	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/pkg/fileutil"
)

// maxChartDepth bounds nested folders and local dependencies, which may form a cycle.
const maxChartDepth = 20

// ChartFiles holds the files of a Helm chart by path, relative to its Chart.yaml.
type ChartFiles map[string][]byte

// Dependency is a chart that a Chart.yaml requires and its charts folder lacks.
type Dependency struct{ Name, Version, Repository string }

// IsChart reports whether dir has a Chart.yaml and no kustomization.
func IsChart(repository fs.FS, dir string) bool {
	t := &tree{files: repository}
	at, _, err := t.resolve(path.Clean(dir))
	if err != nil {
		return false
	}
	names, err := t.list(at)
	return err == nil && slices.Contains(names, "Chart.yaml") && !slices.ContainsFunc(names, isKustomization)
}

// Chart reads the chart in dir. It skips the files that .helmignore matches, and includes the dependencies that
// have a file:// repository. Like Render, it reads nothing outside the repository.
func Chart(ctx context.Context, repository fs.FS, dir string) (ChartFiles, error) {
	files, err := newTree(ctx, repository).chart(path.Clean(dir), 0)
	if err != nil {
		return nil, fmt.Errorf("read the chart in %s: %w", dir, err)
	}
	return files, nil
}

// Digest changes only when a file of the chart does.
func (c ChartFiles) Digest() string {
	sum := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(c)) {
		_, _ = fmt.Fprintf(sum, "%q %d\n%s", name, len(c[name]), c[name])
	}
	return fmt.Sprintf("sha256:%x", sum.Sum(nil))
}

// gzipWriters holds idle writers. Each allocates about 1 MiB, and a sweep packages every chart in git.
var gzipWriters = sync.Pool{New: func() any { return gzip.NewWriter(nil) }}

// Archive packages the chart.
func (c ChartFiles) Archive() ([]byte, error) {
	zipped := gzipWriters.Get().(*gzip.Writer)
	defer gzipWriters.Put(zipped)

	var out bytes.Buffer
	zipped.Reset(&out)

	archive := tar.NewWriter(zipped)
	for _, name := range slices.Sorted(maps.Keys(c)) {
		if err := archive.WriteHeader(&tar.Header{Name: "chart/" + name, Mode: 0o644, Size: int64(len(c[name]))}); err != nil {
			return nil, err
		}
		if _, err := archive.Write(c[name]); err != nil {
			return nil, err
		}
	}
	err := errors.Join(archive.Close(), zipped.Close())
	return out.Bytes(), err
}

// Missing returns the declared dependencies that are not in the charts folder, with the versions that Chart.lock
// pins. It ignores a lock entry that matches no declared dependency, so an outdated lock cannot install one that
// was removed.
func (c ChartFiles) Missing() ([]Dependency, error) {
	var declared, locked struct{ Dependencies []Dependency }
	for _, name := range []string{"Chart.yaml", "requirements.yaml", "requirements.lock", "Chart.lock"} {
		into := &declared
		if path.Ext(name) == ".lock" {
			into = &locked
		}

		if err := fileutil.LargeYAML.Unmarshal(c[name], into); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	missing := slices.DeleteFunc(declared.Dependencies, func(d Dependency) bool { return c.vendors(d.Name) })
	for i, d := range missing {
		if at := slices.IndexFunc(locked.Dependencies, d.pinnedBy); at >= 0 {
			missing[i] = locked.Dependencies[at]
		}
	}
	return missing, nil
}

// pinnedBy reports whether a Chart.lock entry satisfies d. If d names its repository by an alias, the
// repositories are not compared, because the lock records the URL instead.
func (d Dependency) pinnedBy(lock Dependency) bool {
	sameRepository := d.Repository == lock.Repository || !strings.Contains(d.Repository, "://")
	return d.Name == lock.Name && sameRepository && (d.Version == "" || chartutil.IsCompatibleRange(d.Version, lock.Version))
}

func (c ChartFiles) vendors(dependency string) bool {
	vendored := regexp.MustCompile(`^charts/` + regexp.QuoteMeta(dependency) + `(/Chart\.yaml|-v?\d[^/]*\.tgz)$`)
	return slices.ContainsFunc(slices.Collect(maps.Keys(c)), vendored.MatchString)
}

func (t *tree) chart(dir string, depth int) (ChartFiles, error) {
	patterns, err := t.file(path.Join(dir, ignore.HelmIgnore))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	rules, err := ignore.Parse(bytes.NewReader(patterns))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", ignore.HelmIgnore, err)
	}
	rules.AddDefaults()
	w := chartWalk{tree: t, root: dir, rules: rules, found: ChartFiles{}}
	if err := w.visit(".", depth); err != nil {
		return nil, err
	}

	if err := render.TryDependencies(t.ctx, w.found); err != nil {
		return nil, err
	}

	missing, err := w.found.Missing()
	for _, d := range missing {
		if relative, local := strings.CutPrefix(d.Repository, "file://"); local {
			sub, err := t.chart(path.Join(dir, relative), depth+1)
			if err != nil {
				return nil, fmt.Errorf("dependency %s: %w", d.Name, err)
			}
			for name, data := range sub {
				w.found[path.Join("charts", d.Name, name)] = data
			}
		}
	}
	return w.found, err
}

// loadedByHelm matches the files that every render uses. Others matter only if a template reads them.
var loadedByHelm = regexp.MustCompile(`(^|/)((templates|crds)/|(Chart|values)\.yaml$|values\.schema\.json$|charts/[^/]+\.tgz$)`)

// chartWalk collects the files below root, following links as Helm does.
type chartWalk struct {
	*tree
	root  string
	rules *ignore.Rules
	found ChartFiles
}

func (w chartWalk) visit(name string, depth int) error {
	at, info, err := w.resolve(path.Join(w.root, name))
	switch {
	case errors.Is(err, fs.ErrNotExist) && name != "." && !loadedByHelm.MatchString(name) && !loadedByHelm.MatchString(name+"/"):
		return nil // skip a dangling symlink that Helm does not need, such as a link to a README
	case err != nil:
		return err
	case depth > maxChartDepth:
		return fmt.Errorf("%s is nested more than %d levels deep; check for a cycle", at, maxChartDepth)
	case name == ".git" || w.rules.Ignore(name, info):
		return nil
	case !info.IsDir():
		return w.add(name, at)
	}
	children, err := w.list(at)
	for _, child := range children {
		if err := w.visit(path.Join(name, child), depth+1); err != nil {
			return err
		}
	}
	return err
}

func (w chartWalk) add(name, at string) (err error) {
	w.found[name], err = w.file(at)
	if loadedByHelm.MatchString(name) && LFS.Pattern.Match(w.found[name]) {
		return LFS.Err(at)
	}
	return err
}
