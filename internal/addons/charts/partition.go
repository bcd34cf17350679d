package charts

import (
	"context"
	"path/filepath"

	"example.com/fairlead/internal/addons/account"
)

// partition returns the Fetcher for the account that confines ctx, or f itself. Each account has a cache of its own.
// A cached archive is served by its digest, without credentials, so a shared cache would give an add-on the private
// chart of another team if it pinned that digest, or if the repository was down.
func (f *Fetcher) partition(ctx context.Context) *Fetcher {
	f.once.Do(f.prepare)
	as := account.From(ctx)
	if as == nil || f.isPartition {
		return f
	}
	own, _ := f.partitions.LoadOrStore(as.ServiceAccountRef, &Fetcher{
		Dir: filepath.Join(f.Dir, "accounts", as.Namespace, as.Name), Transport: f.Transport, Now: f.Now, Limits: f.Limits, isPartition: true,
	})
	p := own.(*Fetcher)
	p.once.Do(p.prepare)
	return p
}
