package main

import (
	"context"
	"fmt"
	"sync"

	"example.com/fairlead/deploy/local"
)

// execute runs the scripts alongside the components, the observer, the sweeps and the outages.
func (r *run) execute(ctx context.Context, scripts []script) (err error) {
	background, end := context.WithCancel(ctx)
	var others sync.WaitGroup
	defer others.Wait()
	defer end()
	if r.worker, err = startProgram(background, r.dir, "worker", roleWorker, r.role); err != nil {
		return err
	}
	if r.starter, err = startProgram(background, r.dir, "starter", roleStarter, r.role); err != nil {
		return err
	}
	others.Go(func() { <-r.worker.done; <-r.starter.done })
	others.Go(func() { r.observer.watch(background) })
	others.Go(func() { r.watchEnds(background) })
	others.Go(func() { r.sweep(background) })
	others.Go(func() { r.progress.print(background, r) })
	for _, watch := range []func() error{
		func() error { return r.observer.scan(background) },
		func() error { return r.observer.followCalls(background, r.role.CallLog) },
		func() error { return r.injectOutages(background) },
		func() error { return local.ServeEcho(background, r.target) },
	} {
		others.Go(func() {
			if err := watch(); err != nil {
				r.stop(err)
			}
		})
	}
	return r.runScripts(ctx, scripts)
}

// runScripts runs the scripts to completion and checks the final state.
func (r *run) runScripts(ctx context.Context, scripts []script) error {
	var all sync.WaitGroup
	r.settled.Add(len(scripts))
	for _, s := range scripts {
		all.Go(func() {
			waitsForIdle := s.objects[len(s.objects)-1].ending == deletedWhenIdle
			err := r.lifecycle(ctx, s)
			if err != nil {
				r.stop(fmt.Errorf("lifecycle %d: %w", s.lifecycle, err))
			}
			if !waitsForIdle {
				r.settled.Done()
			}
			r.mu.Lock()
			defer r.mu.Unlock()
			if err == nil {
				r.result.lifecycles++
			}
		})
	}
	settled := make(chan struct{})
	go func() {
		r.settled.Wait()
		close(settled)
	}()
	if wait(ctx, settled) == nil && r.checkIdle(ctx) == nil {
		r.progress.printf("idle: every object has exactly one instance")
		close(r.idle)
	}
	all.Wait()
	if err := context.Cause(ctx); err != nil {
		return err
	}
	if err := r.observer.awaitDelayedCreates(ctx); err != nil {
		return err
	}
	return r.checkIdle(ctx)
}
