package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// idleLimit is how long Fairlead may take to finish all work in progress.
const idleLimit = 12 * time.Minute // Long enough for two quota errors, each retried after 5 minutes.

// checkIdle waits until every remaining object is Ready with one instance and one listening process, and no other
// instance or process exists. It fails the chaos test if that takes longer than idleLimit.
func (r *run) checkIdle(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, idleLimit)
	defer cancel()
	err := retry(limited, "compare objects and instances", func(context.Context) error { return r.observer.compareAll() })
	if err != nil && ctx.Err() == nil {
		v := leaked
		if errors.Is(err, errUnready) {
			v = stuck
		}
		r.fail(&violation{v, "", "idle check: " + err.Error()})
	}
	return err
}

// compareAll compares the Proxy objects with the instances and proxy processes that exist.
func (o *observer) compareAll() error {
	found := inventory{dirs: map[string]int{}, processes: map[string]int{}}
	for prov := range o.stateDirs {
		all, err := o.instancesOf(prov)
		if err != nil {
			return err
		}
		for _, i := range all {
			found.dirs[i.name]++
		}
	}
	if err := o.countCloud(found); err != nil {
		return err
	}
	running, err := readProcesses(o.owner)
	if err != nil {
		return err
	}
	for _, p := range running {
		found.processes[p.name()]++
		if !p.listening {
			found.notListening = append(found.notListening, p.name())
		}
	}
	return o.match(found)
}

// errUnready is wrapped in the error from compareAll if the only problem is that some proxies are not Ready.
var errUnready = errors.New("not all proxies are Ready")

// inventory counts the existing instance directories and proxy processes, by instance name. When the test uses
// fake clouds, it counts VMs as directories and running VMs as processes.
type inventory struct {
	dirs, processes map[string]int
	// notListening names the instances whose process is not listening.
	notListening []string
}

func (o *observer) match(found inventory) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	var errs, unready []error
	for name, s := range o.byInstance {
		dirs, processes, want := found.dirs[name], found.processes[name], 1
		delete(found.dirs, name)
		delete(found.processes, name)
		switch {
		case s.abandoned:
			continue
		case s.deleted:
			want = 0
		case !upToDate(s.latest):
			unready = append(unready, fmt.Errorf("proxy %s (%s) is not Ready: %s", s.ref, s.scriptID, brief(s.latest)))
		case slices.Contains(found.notListening, name):
			errs = append(errs, fmt.Errorf("the process of proxy %s (%s) does not listen", s.ref, s.scriptID))
		}
		if dirs != want || processes != want {
			errs = append(errs, fmt.Errorf("proxy %s (%s), %s, has %d directories and %d processes, want %d", s.ref, s.scriptID, brief(s.latest), dirs, processes, want))
		}
	}
	if len(found.dirs)+len(found.processes) > 0 {
		errs = append(errs, fmt.Errorf("directories %v and processes %v belong to no object", found.dirs, found.processes))
	}
	if err := errors.Join(errs...); err != nil || len(unready) == 0 {
		return err
	}
	return fmt.Errorf("%w: %w", errUnready, errors.Join(unready...))
}
