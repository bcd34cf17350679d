package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"example.com/fairlead/temporal/wire"
)

const (
	scanEvery = 200 * time.Millisecond
	// orphanGrace is how long a proxy process may run after its instance's state directory is deleted. If an
	// instance is deleted while its process is starting, the process runs briefly before it notices the deletion
	// and exits.
	orphanGrace = 3 * time.Second
)

// scan periodically checks the providers' instances and the proxy processes for leaks and duplicates, until ctx is
// done.
func (o *observer) scan(ctx context.Context) error {
	for {
		if err := errors.Join(o.scanInstances(ctx), o.scanProcesses()); err != nil {
			return err
		}
		o.verifyUnchecked(ctx)
		if sleep(ctx, scanEvery) != nil {
			return nil
		}
	}
}

func (o *observer) scanInstances(ctx context.Context) error {
	now := map[string]instance{}
	for prov := range o.stateDirs {
		all, err := o.instancesOf(prov)
		if err != nil {
			return err
		}
		for _, i := range all {
			now[i.lockFile] = i
		}
	}
	o.findDuplicateVMs(now)
	for _, i := range o.compare(now) {
		o.verify(ctx, i)
	}
	return nil
}

// compare logs the instances that appeared or disappeared since the last scan. It returns the instances that have
// not yet been found in their Proxy's ledger (status.instances).
func (o *observer) compare(now map[string]instance) (unverified []instance) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for f, i := range now {
		s := o.subjects[i.uid]
		if s == nil {
			unverified = append(unverified, i)
			continue
		}
		if _, was := o.instances[f]; !was {
			o.logf(s, "disk    created %s", i)
		}
		if !s.verified[f] && !s.abandoned {
			unverified = append(unverified, i)
		}
	}
	for f, i := range o.instances {
		if s := o.subjects[i.uid]; s != nil && now[f].lockFile == "" {
			o.logf(s, "disk    deleted %s", i)
		}
	}
	o.instances = now
	return unverified
}

// verify checks that an instance is in its Proxy's ledger. If the entry is missing, the instance may simply have
// been deleted since the scan. verify therefore reads the instance again, and reports a leak only if it still
// exists.
func (o *observer) verify(ctx context.Context, i instance) {
	_, problem, err := inLedger(ctx, o.live, wire.ProxyRef{Namespace: i.namespace, Name: i.object, UID: i.uid}, i.entry())
	if err != nil {
		return // the API server is unavailable; the next scan retries
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	s := o.subjects[i.uid]
	switch {
	case s != nil && s.abandoned:
	case problem != "" && o.stillExists(i):
		o.fail(&violation{leaked, i.uid, "found " + i.String() + ", but " + problem})
	case problem == "" && s != nil:
		s.verified[i.lockFile] = true
	}
}

// verifyUnchecked looks up the ledger entries of the Create calls that were made during an API server outage. The
// worker could not check them at the time. A late check is valid, because a ledger cannot change during the outage.
// A call that still cannot be checked is left for the next scan.
func (o *observer) verifyUnchecked(ctx context.Context) {
	o.mu.Lock()
	todo := o.unchecked
	o.unchecked = nil
	o.mu.Unlock()
	for _, c := range todo {
		if !o.tryVerifyCreate(ctx, c) {
			o.mu.Lock()
			o.unchecked = append(o.unchecked, c)
			o.mu.Unlock()
		}
	}
}

func (o *observer) tryVerifyCreate(ctx context.Context, c call) bool {
	o.mu.Lock()
	s := o.byInstance[c.Instance]
	known := s != nil && (s.abandoned || s.entries[*c.Unchecked])
	o.mu.Unlock()
	if s == nil || known {
		return known
	}
	_, problem, err := inLedger(ctx, o.live, s.ref, *c.Unchecked)
	if err == nil && problem != "" {
		o.fail(&violation{leaked, s.ref.UID, fmt.Sprintf("incarnation %d was created at %s, but %s", c.Unchecked.Incarnation, c.At.UTC().Format(time.TimeOnly), problem)})
	}
	return err == nil
}

// scanProcesses reports a violation if a Proxy has two processes. It also reports a process that outlives its
// state directory by more than orphanGrace, because without the directory the provider cannot find the process.
func (o *observer) scanProcesses() error {
	all, err := readProcesses(o.owner)
	if err != nil {
		return err
	}
	byName := map[string][]proxyProcess{}
	for _, p := range all {
		byName[p.name()] = append(byName[p.name()], p)
	}
	for name, group := range byName {
		if len(group) > 1 {
			if err := o.confirmDuplicate(name, group); err != nil {
				return err
			}
		}
	}
	o.findOrphans(all)
	return nil
}

// confirmDuplicate rereads the processes before it reports a duplicate. They are read from /proc/locks, which is
// not atomic, so one read can list both a process that has just exited and its successor. If two processes appear
// in both reads, they did run at the same time.
func (o *observer) confirmDuplicate(name string, before []proxyProcess) error {
	again, err := readProcesses(o.owner)
	if err != nil {
		return err
	}
	var both []proxyProcess
	for _, p := range again {
		for _, b := range before {
			if p.pid == b.pid && p.lockFile == b.lockFile {
				both = append(both, p)
			}
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if s := o.byInstance[name]; len(both) > 1 && (s == nil || !s.abandoned) {
		uid := ""
		if s != nil {
			uid = s.ref.UID
		}
		o.fail(&violation{duplicate, uid, fmt.Sprintf("%d processes are running for %s: %+v", len(both), name, both)})
	}
	return nil
}

func (o *observer) findOrphans(all []proxyProcess) {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := map[int]time.Time{}
	for _, p := range all {
		s := o.byInstance[p.name()]
		if _, err := os.Stat(p.lockFile); err == nil || s != nil && s.abandoned {
			continue
		}
		since, known := o.orphanedSince[p.pid]
		if !known {
			since = time.Now()
		}
		now[p.pid] = since
		if time.Since(since) > orphanGrace && s != nil {
			o.fail(&violation{leaked, s.ref.UID, fmt.Sprintf("process %d is running without a directory (%s)", p.pid, filepath.Base(p.lockFile))})
		}
	}
	o.orphanedSince = now
}
