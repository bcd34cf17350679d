package app

import (
	"context"
	"time"

	"example.com/fairlead/api/server"
	"example.com/fairlead/internal/addons/cluster"
	"example.com/fairlead/internal/addons/proposals"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/proxies/lease/leader"
)

// previewSources returns what the API renders pull requests with, or nil if add-ons are disabled. Its caches are its
// own, so that an unmerged change cannot affect a sync.
func (r *runner) previewSources() (*source.Sources, error) {
	if !r.manager.managesAddons() {
		return nil, nil
	}

	// With a worker to query, the API may not impersonate the add-on service account. Any identity may discover APIs.
	open := r.openAddonCluster
	if r.addons.workerURL != "" {
		open = func() (*cluster.Cluster, error) { return cluster.Open(r.rest, "") }
	}

	c, err := open()
	if err != nil {
		return nil, err
	}

	return &source.Sources{
		Charts: r.temporaryCharts(), Git: r.temporaryGitReader(), Renderer: render.IsolatedRenderer{}, Cluster: c, Client: r.live,
		Namespace: r.addons.system, GitBase: r.addons.gitBaseURL, RemoteHosts: r.addons.remoteHosts,
	}, nil
}

func (r *runner) definitionEditor(previews *source.Sources, inspector server.Inspector) *proposals.Editor {
	editor := &proposals.Editor{Client: r.live, Source: r.gitSource(r.temporaryGitReader()), Sources: previews, Cluster: r.console.ClusterName, Log: r.log}
	if inspector != nil {
		editor.PlanUninstall = inspector.PlanUninstall
	}

	return editor
}

// refreshProposals keeps the descriptions of pull requests up to date, from the API's leader.
func (r *runner) refreshProposals(d *leader.Elector, previews *source.Sources, inspector server.Inspector) anyReplica {
	refresher := &proposals.Refresher{Editor: r.definitionEditor(previews, inspector), Addons: r.mgr.GetClient(), Now: time.Now}

	return func(ctx context.Context) error {
		refresher.Run(ctx, leads(d))
		return nil
	}
}
