package tunnel

import (
	"sync"
	"time"
)

// This file runs functions on reused goroutines. A new goroutine copies its stack several times as it grows, which
// costs a short tunnel more than parsing its request.

// linger is how long a goroutine waits for another function.
const linger = time.Second

// GoroutinePool holds the waiting goroutines. Its methods are safe for concurrent use.
type GoroutinePool struct{ work chan job }

type job struct {
	run   func()
	group *sync.WaitGroup
}

// NewGoroutinePool returns an empty GoroutinePool. It needs no cleanup, because its goroutines exit by themselves.
func NewGoroutinePool() *GoroutinePool { return &GoroutinePool{work: make(chan job)} }

// Go is like group.Go(f). A nil GoroutinePool starts a new goroutine.
func (p *GoroutinePool) Go(group *sync.WaitGroup, f func()) {
	if p == nil {
		group.Go(f)
		return
	}
	group.Add(1)

	select {
	case p.work <- job{f, group}:
	default:
		go p.serve(job{f, group})
	}
}

func (p *GoroutinePool) serve(next job) {
	idle := time.NewTimer(linger)
	for {
		next.run()
		next.group.Done()
		idle.Reset(linger)

		select {
		case next = <-p.work:
		case <-idle.C:
			return
		}
	}
}
