package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/process/forward"
)

// processState is the state of an instance's process.
type processState int

const (
	notStarted processState = iota // never started, or died before it wrote to its lock file
	starting                       // running, but not listening yet
	listening                      // serving
	dead                           // exited since the last boot
	halted                         // not running, and either has an exit or last started before the current boot
)

// Get returns an instance. It returns ErrNotFound for an instance of another cluster.
func (p *Provider) Get(_ context.Context, id provider.ID) (provider.Instance, error) {
	p, err := p.forPlace(id.Place)
	if err != nil {
		return provider.Instance{}, err
	}
	dir, err := p.dir(id)
	if err != nil {
		return provider.Instance{}, err
	}
	inst, err := p.observe(id, dir)
	if errors.Is(err, provider.ErrNotFound) {
		return inst, p.confirmAbsent(err)
	}
	if err == nil && inst.Owner.ClusterID != "" && inst.Owner.ClusterID != p.clusterID {
		return provider.Instance{}, fmt.Errorf("instance %s of cluster %s: %w", id.Name, p.clusterID, provider.ErrNotFound)
	}
	return inst, err
}

// List returns all instances of this cluster. If an instance's record file is damaged, List omits the instance and
// marks the listing as incomplete.
func (p *Provider) List(context.Context) (provider.Listing, error) {
	stateID, err := readDirIdentity(p.stateDir)
	// The directory's identity file is written before the first instance, so no file means no instances.
	if errors.Is(err, os.ErrNotExist) {
		return provider.Listing{}, nil
	}
	if err != nil {
		return provider.Listing{}, err
	}
	names, err := p.instanceNames()
	if err != nil {
		return provider.Listing{}, err
	}
	var l provider.Listing
	for _, name := range names {
		id := provider.ID{Place: p.stateDir + idSeparator + stateID, Name: name}
		inst, err := p.observe(id, filepath.Join(p.stateDir, name))
		switch {
		case errors.Is(err, provider.ErrNotFound): // It was deleted meanwhile.
		case err != nil:
			return provider.Listing{}, err
		case inst.Owner.UID == "": // The record is damaged, so the owner is unknown.
			l.Incomplete = map[string]string{targetName: inst.Message}
		case inst.Owner.ClusterID == p.clusterID:
			l.Instances = append(l.Instances, inst)
		}
	}
	return l, nil
}

// observe returns the instance in dir, regardless of its cluster.
func (p *Provider) observe(id provider.ID, dir string) (provider.Instance, error) {
	r, err := readRecord(dir)
	if errors.Is(err, errDamaged) {
		return damagedInstance(id, err), nil
	}
	if err != nil {
		return provider.Instance{}, err
	}
	state, err := p.readState(dir, r)
	switch {
	case err == nil:
		return p.instance(id, dir, r, state), nil
	case !errors.Is(err, os.ErrNotExist):
		return provider.Instance{}, err
	}
	// The lock file is missing: the instance was deleted meanwhile, or its directory was modified externally.
	if _, statErr := os.Stat(dir); errors.Is(statErr, os.ErrNotExist) {
		return provider.Instance{}, fmt.Errorf("instance %s: %w", id.Name, provider.ErrNotFound)
	}
	inst := p.instance(id, dir, r, dead)
	inst.Message = err.Error()
	return inst, nil
}

func (p *Provider) readState(dir string, r *record) (processState, error) {
	s, err := forward.ReadLiveness(filepath.Join(dir, r.LifeFile))
	if err != nil {
		return 0, err
	}
	switch {
	case s.Listening:
		return listening, nil
	case s.PID != 0:
		return starting, nil
	case s.BootID == "":
		return notStarted, nil
	case r.Exit.IsValid(): // The end of a shared process must not cost every proxy its address.
		return halted, nil
	}
	boot, err := p.bootID()
	if err != nil {
		return 0, err
	}
	if s.BootID != boot {
		return halted, nil
	}
	return dead, nil
}

func (p *Provider) instance(id provider.ID, dir string, r *record, state processState) provider.Instance {
	inst := provider.Instance{
		ID: id, ProviderID: "processes/" + id.Name,
		Owner: r.Owner, Incarnation: r.Incarnation, Hash: r.Hash, CreatedAt: r.CreatedAt,
	}
	if r.Exit.IsValid() {
		inst.ExitIP = r.Exit.String()
	}
	switch state {
	case listening:
		inst.State, inst.Host, inst.Port = provider.Running, r.Address.String(), r.Port
	case starting:
		inst.State, inst.Message = provider.Provisioning, "the process is not listening yet"
	case halted:
		inst.State, inst.Message = provider.Halted, "the machine was rebooted"
		if r.Exit.IsValid() {
			inst.Message += ", or the process exited"
		}
	case dead:
		inst.State, inst.Message = provider.Stopped, "the process exited; last log line: "+lastLine(filepath.Join(dir, logFile))
	case notStarted:
		// Report Stopped rather than Provisioning: the Create call may have been killed, and then the process
		// would never start.
		inst.State, inst.Message = provider.Stopped, "the process was not started"
	}
	return inst
}

// damagedInstance returns a Stopped instance, without an owner, for a directory whose record is damaged.
func damagedInstance(id provider.ID, err error) provider.Instance {
	return provider.Instance{ID: id, ProviderID: "processes/" + id.Name, State: provider.Stopped, Message: err.Error()}
}
