package proxy

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/internal/proxies/replace"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// AskForReplacement requests a new instance by setting the Proxy's replace annotation. Because the request is
// stored on the Proxy, it is not lost if the workflow ends.
func (a *Objects) AskForReplacement(ctx context.Context, in wire.ReplaceInput) error {
	key := types.NamespacedName{Namespace: in.Proxy.Namespace, Name: in.Proxy.Name}
	requester := "a Temporal workflow update"
	if strings.HasPrefix(in.Value, wire.BansPrefix) {
		requester = ""
	}

	_, err := replace.Request(ctx, a.Client, key, in.Proxy.UID, in.Value, requester)
	switch {
	case errors.Is(err, replace.ErrGone), errors.Is(err, replace.ErrDeleting):
		return fmt.Errorf("%w: %w", outcome.ErrSuperseded, err)
	case errors.Is(err, replace.ErrExternal): // The request is invalid, so a retry cannot help.
		return fmt.Errorf("%w: %w", provider.ErrPermanent, err)
	}
	return err
}
