package poolcli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/cmd/contexts"
	"example.com/fairlead/internal/proxies/pools"
)

// reasonReady is the reason of a pool whose Ready condition is true.
const reasonReady = "Ready"

// downloadTime is longer than a worker's timeout for a download.
const downloadTime = 45 * time.Second

// usesAPI reports whether to import through the HTTP API. The variable alone does not decide, because scripts set it
// for other commands, and expect an import to use their kubeconfig.
func (i *importer) usesAPI(cmd *cobra.Command) bool {
	if cmd.Flags().Changed("api-url") || cmd.Flags().Changed("token-file") {
		return true
	}

	// Connection.Runs reports an invalid context.
	if c, err := contexts.One(cmd.Flags()); err != nil || c != nil {
		return err != nil || c.Kube == nil
	}

	if os.Getenv(cli.EnvURL) == "" || i.kubeconfig != "" || i.dryRun {
		return false
	}

	// A pod has a service account, usually without access to pools.
	c, err := openCluster(cmd.Flags(), "", clusterTimeout)

	return err != nil || apierrors.IsForbidden(c.getPool(cmd.Context(), cmp.Or(i.Namespace, c.namespace), i.Name))
}

// importThroughAPI previews the import, and then stores it, with the route that the console uses.
func (i *importer) importThroughAPI(ctx context.Context, api *client.Client, data []byte) error {
	request := client.PoolImport{
		File: data, Scheme: i.Scheme, Format: i.Format, Attributes: i.Attributes, MaxLeases: i.MaxLeases, Rotating: i.Rotating, ProbeURL: i.ProbeURL, DryRun: true,
		Link: i.link, RefreshInterval: i.refresh, Add: i.add, Login: i.Login,
	}

	preview, err := i.preview(ctx, api, request)
	if err != nil {
		return err
	}

	change := pools.Change{Added: preview.Added, Removed: preview.Removed, Excluded: preview.Excluded, Retained: preview.Proxies - preview.Excluded - preview.Added}
	if i.link == "" {
		i.printChange(change)
	} else {
		i.printf("the pool downloads its list from the link, which is stored as a secret")
	}

	i.printMarked(preview.MarkedRotating)

	if preview.Warning != "" {
		i.warn("Warning:", preview.Warning)
	}
	if i.dryRun {
		return nil
	}

	if err := i.confirm(change); err != nil {
		return err
	}
	before, err := i.find(ctx, api)
	if err != nil {
		return err
	}
	request.DryRun = false
	store := func() error {
		request.Rotating = i.Rotating
		_, err := api.ImportPool(ctx, i.Namespace, i.Name, request)

		return err
	}

	if err := store(); err != nil {
		return err
	}
	i.printf("%s", howToCrawl(i.Namespace, i.Name))

	unchanged := i.link == "" && preview.Added+preview.Removed == 0

	return i.finish(ctx, preview.Created, i.readinessAfter(api, before.List, unchanged), store)
}

// preview also chooses the namespace, unless the user has: default if the pool is there or the API may create it there,
// and otherwise the API's own.
func (i *importer) preview(ctx context.Context, api *client.Client, request client.PoolImport) (client.PoolImportResult, error) {
	chosen := i.Namespace != ""
	i.Namespace = cmp.Or(i.Namespace, metav1.NamespaceDefault)

	result, refused := api.ImportPool(ctx, i.Namespace, i.Name, request)
	refusal, ok := errors.AsType[*client.Error](refused)

	wrongNamespace := ok && (refusal.Field == "namespace" || isNotPermitted(refusal))
	if chosen || !wrongNamespace {
		return result, refused
	}

	pool, err := i.find(ctx, api)
	if err != nil || pool.Name != "" {
		return result, cmp.Or(err, refused)
	}

	i.Namespace, err = api.ImportNamespace(ctx)
	if err != nil {
		return result, err
	}

	return api.ImportPool(ctx, i.Namespace, i.Name, request)
}

// readinessAfter reads the readiness from the API, once the pool has read its list again. before is from before the import.
func (i *importer) readinessAfter(api *client.Client, before *client.PoolList, unchanged bool) readiness {
	stored := time.Now()

	return func(ctx context.Context) ([]metav1.Condition, error) {
		pool, err := i.find(ctx, api)
		if err != nil {
			return nil, err
		}

		// A download can end exactly as the one before it.
		downloaded := i.link != "" && (time.Since(stored) > downloadTime || pool.List.Problem != before.Problem)
		applied := unchanged || downloaded || !pool.List.ReadAt.Equal(before.ReadAt)

		switch {
		case downloaded && pool.List.Problem != "":
			return nil, fmt.Errorf("the link is stored, and the pool keeps trying it, but has not loaded its list: %s", pool.List.Problem)
		case !applied || pool.Reason == "":
			return nil, nil
		}

		ready := metav1.Condition{Type: crawl.ConditionReady, Reason: pool.Reason, Message: pool.Message}
		if pool.Reason == reasonReady {
			ready.Status = metav1.ConditionTrue
		}

		if r := pool.ExitsRotate; r != nil {
			return []metav1.Condition{ready, {Type: crawl.ConditionExitsRotate, Reason: r.Reason, Message: r.Message}}, nil
		}

		return []metav1.Condition{ready}, nil
	}
}

// find returns the pool, which is empty if it does not exist. Its List is never nil.
func (i *importer) find(ctx context.Context, api *client.Client) (pool client.Pool, err error) {
	pools, err := api.Pools(ctx)
	if n := slices.IndexFunc(pools, func(p client.Pool) bool { return p.Namespace == i.Namespace && p.Name == i.Name }); n >= 0 {
		pool = pools[n]
	}
	pool.List = cmp.Or(pool.List, &client.PoolList{})
	if err != nil {
		err = fmt.Errorf("read the pool: %w", err)
	}
	return pool, err
}
