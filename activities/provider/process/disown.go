package process

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"

	"example.com/fairlead/activities/provider"
)

// disownedPrefix marks the directory of a disowned instance. The process keeps running, and Fairlead does not
// remove the directory.
const disownedPrefix = ".disowned-"

// Disown renames the instance's directory, which hides it from Get and List. The process keeps running.
func (p *Provider) Disown(ctx context.Context, id provider.ID) error {
	p, dir, unlock, err := p.lockInstance(ctx, id)
	if err != nil {
		return err
	}
	defer unlock()
	r, err := readRecord(dir)
	switch {
	case errors.Is(err, provider.ErrNotFound):
		return p.confirmAbsent(nil)
	case errors.Is(err, errDamaged): // The owner is unknown, so leave the instance alone.
		return nil
	case err != nil:
		return err
	case r.Owner.ClusterID != p.clusterID:
		return nil
	}
	// The random suffix is needed because a later instance with the same name can be disowned too.
	err = os.Rename(dir, filepath.Join(p.stateDir, disownedPrefix+id.Name+"-"+rand.Text()))
	if err != nil {
		return diskError("rename the directory of a disowned instance", err)
	}
	return nil
}
