package checker

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/render"
)

// This file checks a repository whose definitions select clusters. Each cluster is checked as a repository of its own.

// ReadClusters parses a clusters file on disk. A relative path starts at repo, which may be empty.
func ReadClusters(repo, file string) *definition.Clusters {
	file = cmp.Or(file, checkout.DefaultClustersFile)
	if filepath.IsAbs(file) {
		return checkout.ReadClusters(os.DirFS(filepath.Dir(file)), filepath.Base(file))
	}

	// A file system has no path that leaves its root.
	if !filepath.IsLocal(file) {
		return checkout.ReadClusters(os.DirFS(filepath.Join(repo, filepath.Dir(file))), filepath.Base(file))
	}

	return checkout.ReadClusters(os.DirFS(cmp.Or(repo, ".")), filepath.ToSlash(filepath.Clean(file)))
}

// capabilitiesOf returns what a cluster's entry says about it, with more APIs. A kubeVersion that is set replaces the entry's.
func capabilitiesOf(c *definition.Cluster, kubeVersion string, apiVersions []string) (render.Capabilities, error) {
	caps, err := render.Offline(cmp.Or(kubeVersion, c.KubeVersion), slices.Concat(c.APIVersions, apiVersions))
	if err != nil {
		return caps, fmt.Errorf("cluster %s: %w", c.Name, err)
	}

	return caps, nil
}

func (v *version) usesClusters() bool {
	return v != nil && slices.ContainsFunc(v.definitions.Files, func(f checkout.File) bool { return f.NeedsCluster() })
}

// checkClusters checks each cluster, and merges the results. previous may be nil.
func (c *Check) checkClusters(ctx context.Context, previous, current *version) (*result, error) {
	// If the last definition with clusters is gone, the file may be gone too.
	all := current.clusters
	if all.Err != nil && !current.usesClusters() {
		all = previous.clusters
	}

	for _, name := range c.Clusters {
		if all.Err == nil && all.Find(name) == nil {
			return nil, fmt.Errorf("--cluster: %s has no cluster named %q", all.File, name)
		}
	}

	waves, err := newWaves(c, all, previous, current)
	if err != nil {
		return nil, err
	}

	s := newSummary(c, current)

	var names []string

	// The definitions without clusters can still be checked.
	if all.Err != nil {
		names = []string{""}
	}

	for _, cluster := range all.All {
		_, err := capabilitiesOf(&cluster, c.KubeVersion, nil)

		switch err := cmp.Or(cluster.Err, err); {
		case len(c.Clusters) > 0 && !slices.Contains(c.Clusters, cluster.Name):
		case err != nil:
			s.addInvalid(cluster.Name, err)
		default:
			names = append(names, cluster.Name)
		}
	}

	for pair := range c.resolveAhead(ctx, previous, current, names) {
		c.checkCluster(ctx, s, pair)

		if previous != nil && len(all.All) > 1 && all.Err == nil {
			s.addPredictions(ctx, waves, pair)
		}
	}

	if previous.usesClusters() && len(c.Clusters) == 0 {
		s.warnRetired(previous.clusters, all)
	}

	return s.result(), nil
}

// trees are the two versions as one cluster gets them. previous may be nil.
type trees struct{ previous, current *tree }

// isNew reports whether the previous version has clusters, but not this one.
func (p trees) isNew() bool {
	hadClusters := p.previous != nil && p.previous.usesClusters() && p.previous.clusters.Err == nil

	return hadClusters && p.current.cluster != "" && p.previous.clusters.Find(p.current.cluster) == nil
}

// resolveAhead resolves the definitions for the next clusters while the caller renders them for one. The caller must
// read the channel until it is closed.
func (c *Check) resolveAhead(ctx context.Context, previous, current *version, clusters []string) <-chan trees {
	const ahead = 64

	resolved := make(chan trees, ahead)
	renders := newRenders()

	go func() {
		defer close(resolved)

		for _, cluster := range clusters {
			if ctx.Err() == nil {
				now := c.treeFor(current, cluster, renders, nil)
				resolved <- trees{previous: c.treeFor(previous, cluster, renders, now), current: now}
			}
		}
	}()

	return resolved
}

func (c *Check) checkCluster(ctx context.Context, s *summary, pair trees) {
	if pair.isNew() {
		s.addNew(pair.current, c.compare(ctx, nil, pair.current))
		return
	}

	r := c.compare(ctx, pair.previous, pair.current)
	if pair.previous != nil {
		r.changes = append(r.changes, pair.current.overridden(pair.previous, r.changes)...)
	}

	s.add(pair.current.cluster, r)
}

// treeFor returns a version as one cluster gets it, or nil if v is nil. other is that cluster's tree of the other version,
// or nil. Its definitions are reused where neither they nor the clusters file differ.
func (c *Check) treeFor(v *version, cluster string, renders *renders, other *tree) *tree {
	if v == nil {
		return nil
	}

	t := c.newTree(v, v.definitions.Resolved(v.clusters, cluster, func(f *checkout.File) checkout.File {
		if other != nil && other.clusters == v.clusters {
			if a := other.find(f.Name); a != nil && a.Err == nil && bytes.Equal(a.Text, f.Text) {
				return a.File
			}
		}

		return f.In(v.clusters, cluster)
	}))
	t.cluster = cluster
	t.renders = renders

	if entry := v.clusters.Find(cluster); entry != nil {
		if caps, err := capabilitiesOf(entry, c.KubeVersion, c.APIVersions); err == nil {
			t.capabilities = caps
		}
	}

	return t
}

// overridden returns an entry for each add-on that is unchanged only because of an override.
func (t *tree) overridden(previous *tree, changed []change) (all []change) {
	for _, a := range t.reportedAddons() {
		old := previous.find(a.Name)
		if a.Err != nil || old == nil || old.Err != nil || slices.ContainsFunc(changed, func(c change) bool { return c.name == a.Name }) {
			continue
		}

		// With the same text, an override can hide only a change of the variables.
		edited := !bytes.Equal(old.Text, a.Text) || previous.clusters != t.clusters
		if edited && a.Template.Hides(old.Template, previous.clusters, t.clusters, t.cluster) {
			all = append(all, change{name: a.Name, title: titleOverridden})
		}
	}

	return all
}
