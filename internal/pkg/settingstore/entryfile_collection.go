package settingstore

import (
	"context"

	"example.com/fairlead/api/client"
)

// Collection is a set of named entries that the API can list and change. It refuses with this package's errors.
type Collection[Spec, Item, Added any] interface {
	List(context.Context) ([]Item, error)
	Add(context.Context, Spec) (Added, error)
	Remove(ctx context.Context, name string, dryRun bool) (client.Change, error)
}
