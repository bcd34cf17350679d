package process

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"example.com/fairlead/activities/provider"
)

// Create starts a proxy process for req and returns once it listens. A new instance that fails to start is
// removed.
//
// If the instance already exists but its process is not running, the result depends on the cause. After a reboot
// of the machine, or if the instance has an exit, Create restarts the proxy at the same address. Otherwise the
// process has exited, and Create returns the instance as Stopped.
func (p *Provider) Create(ctx context.Context, req provider.Request) (provider.Instance, error) {
	p, err := p.forPlace(req.Place)
	if err != nil {
		return provider.Instance{}, err
	}
	dir, err := p.dir(req.ID)
	if err != nil {
		return provider.Instance{}, err
	}
	if err := p.checkRequest(req); err != nil {
		return provider.Instance{}, err
	}
	unlock, err := p.lockName(ctx, req.Name)
	if err != nil {
		return provider.Instance{}, err
	}
	defer unlock()
	r, err := readRecord(dir)
	switch {
	case errors.Is(err, provider.ErrNotFound):
		if r, err = p.prepareDir(ctx, dir, req); err != nil {
			return provider.Instance{}, err
		}
	case errors.Is(err, errDamaged):
		return damagedInstance(req.ID, err), nil
	case err != nil:
		return provider.Instance{}, err
	case r.Owner.UID != req.Owner.UID || r.Owner.ClusterID != p.clusterID:
		return provider.Instance{}, fmt.Errorf("the name is taken by the instance of Proxy %s/%s with UID %s of cluster %s (%s): %w",
			r.Owner.Namespace, r.Owner.Name, r.Owner.UID, r.Owner.ClusterID, dir, provider.ErrPermanent)
	}
	return p.ensureRunning(ctx, req.ID, dir, r)
}

func (p *Provider) checkRequest(req provider.Request) error {
	if req.Owner.ClusterID != p.clusterID {
		return fmt.Errorf("instance %s is for cluster %q, but this provider serves cluster %q: %w",
			req.Name, req.Owner.ClusterID, p.clusterID, provider.ErrPermanent)
	}
	return nil
}

// prepareDir assigns an address to a new instance and creates its directory.
func (p *Provider) prepareDir(ctx context.Context, dir string, req provider.Request) (*record, error) {
	unlock, err := p.lockAddresses(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	if err := p.removeTempDirs(); err != nil {
		return nil, err
	}
	if err := p.checkCapacity(); err != nil {
		return nil, err
	}
	r := &record{
		Owner: req.Owner, Incarnation: req.Incarnation, Hash: req.Hash,
		Port: req.Spec.ListenPort(), LifeFile: lockFilePrefix + rand.Text(), CreatedAt: p.now(),
		AllowDestinations: p.allowDestinations,
	}
	if r.Address, err = p.chooseAddress(ctx, req, r.Port); err != nil {
		return nil, err
	}
	if r.Exit, err = p.chooseExit(req); err != nil {
		return nil, err
	}
	if err := provider.Overdue(ctx); err != nil {
		return nil, fmt.Errorf("create instance %s: %w: %w", req.Name, err, provider.ErrTransient)
	}
	auth := ""
	if req.Credentials != nil {
		r.Auth, auth = true, req.Credentials.Username+":"+req.Credentials.Password
	}
	return r, p.writeDir(dir, r, auth)
}

func (p *Provider) checkCapacity() error {
	if p.maxInstances == 0 {
		return nil
	}
	names, err := p.instanceNames()
	if err != nil {
		return err
	}
	if len(names) >= p.maxInstances {
		return fmt.Errorf("%d of %d instances exist: delete some or raise process.maxInstances: %w",
			len(names), p.maxInstances, provider.ErrQuotaExceeded)
	}
	return nil
}

// ensureRunning starts the process if it has never run or was halted by a reboot, and returns the instance.
func (p *Provider) ensureRunning(ctx context.Context, id provider.ID, dir string, r *record) (provider.Instance, error) {
	state, err := p.readState(dir, r)
	if errors.Is(err, os.ErrNotExist) { // The process's lock file (r.LifeFile) was removed externally.
		return p.instance(id, dir, r, dead), nil
	}
	if err != nil {
		return provider.Instance{}, err
	}
	lifePath := filepath.Join(dir, r.LifeFile)
	switch state {
	case listening, dead:
		return p.instance(id, dir, r, state), nil
	case starting: // An earlier Create started the process, but was killed while waiting for it to listen.
		err = (&child{dir: dir, lockPath: lifePath}).waitListening(ctx)
	case halted:
		err = p.start(ctx, dir, r)
	case notStarted:
		if err = p.start(ctx, dir, r); err != nil {
			err = errors.Join(err, p.removeUnstarted(dir, lifePath))
		}
	}
	if err != nil {
		return provider.Instance{}, fmt.Errorf("instance %s at %s: %w", id.Name, r.addrPort(), err)
	}
	return p.instance(id, dir, r, listening), nil
}
