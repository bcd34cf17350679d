package process

import (
	"cmp"
	"context"
	"fmt"

	"example.com/fairlead/activities/provider"
)

// Resume restarts this cluster's halted instances at their addresses, if the provider has exits. An instance that
// fails to start remains halted, and holds up no other. Resume returns the first such error.
func (p *Provider) Resume(ctx context.Context) error {
	if p.exits == nil {
		return nil
	}
	listing, err := p.List(ctx)
	for _, inst := range listing.Instances {
		if inst.State == provider.Halted {
			err = cmp.Or(err, p.resume(ctx, inst.ID))
		}
	}
	return err
}

func (p *Provider) resume(ctx context.Context, id provider.ID) error {
	p, dir, unlock, err := p.lockInstance(ctx, id)
	if err != nil {
		return err
	}
	defer unlock()
	// Another worker may have started or deleted the instance since it was listed.
	r, err := readRecord(dir)
	if err != nil {
		return err
	}
	if state, err := p.readState(dir, r); err != nil || state != halted {
		return err
	}
	if err := p.launch(ctx, dir, r); err != nil {
		return fmt.Errorf("instance %s at %s: %w", id.Name, r.addrPort(), err)
	}
	return nil
}
