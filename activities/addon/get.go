package addon

import (
	"context"
	"fmt"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// getActive reads an Addon. It returns outcome.ErrSuperseded if the Addon is missing, being deleted or
// suspended.
func (a *Activities) getActive(ctx context.Context, ref wire.AddonRef) (*addons.Addon, error) {
	o, found, err := a.get(ctx, ref)
	switch {
	case err != nil:
		return nil, err
	case !found:
		return nil, fmt.Errorf("%w: Addon %s is gone", outcome.ErrSuperseded, ref)
	case !o.DeletionTimestamp.IsZero():
		return nil, fmt.Errorf("%w: Addon %s is being deleted", outcome.ErrSuperseded, ref)
	case o.Suspended():
		return nil, fmt.Errorf("%w: Addon %s is suspended", outcome.ErrSuperseded, ref)
	}
	return o, nil
}

// getUninstalling reads an Addon. It returns outcome.ErrSuperseded unless the Addon is being uninstalled, and may be.
func (a *Activities) getUninstalling(ctx context.Context, ref wire.AddonRef) (*addons.Addon, error) {
	o, found, err := a.get(ctx, ref)
	switch {
	case err != nil:
		return nil, err
	case !found:
		return nil, fmt.Errorf("%w: Addon %s is gone", outcome.ErrSuperseded, ref)
	case o.DeletionTimestamp.IsZero() || !o.Uninstalls():
		return nil, fmt.Errorf("%w: Addon %s is not being uninstalled", outcome.ErrSuperseded, ref)
	}

	// Release 0.10.0 may have begun an uninstall that Claim now refuses.
	refusal, err := a.uninstallRefusal(ctx, o)
	if refusal != "" {
		return nil, fmt.Errorf("%w: %s", outcome.ErrSuperseded, refusal)
	}

	return o, err
}
