package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/temporal/wire"
)

// observer checks the invariants by watching objects, state directories and processes directly. In this
// package, "ledger" means a Proxy's status.instances.
type observer struct {
	namespace string
	stateDirs map[string]string    // by provider
	clouds    map[string]fakeCloud // by provider; empty unless the test runs with the -cloud flag
	owner     int                  // the test's pid; its proxy processes carry it as an argument
	live      client.WithWatch
	fail      func(*violation)
	began     time.Time

	mu            sync.Mutex
	subjects      map[string]*subject // by UID
	byInstance    map[string]*subject // by instance name
	instances     map[string]instance // from the last scan, keyed by the name of their lock file
	orphanedSince map[int]time.Time   // when each process was first seen without its directory
	faults        map[fault]int
	// unchecked holds the Create calls made while the API server was down. They still have to be checked against
	// the ledger.
	unchecked []call
	// lastCreateDue is when the last delayed Create call is due to run (see faultLandsLate).
	lastCreateDue time.Time
	changed       chan struct{} // closed and replaced on every change
}

// subject is one object under observation.
type subject struct {
	ref      wire.ProxyRef
	scriptID string
	// latest is the last observed version of the object.
	latest  *crawl.Proxy
	deleted bool
	// abandoned is set when the test gives the Proxy the skip-cleanup annotation. Deleting the Proxy may then
	// leave its instances behind.
	abandoned bool
	// disturbed holds the actions performed on the object's workflow.
	disturbed map[action]bool
	// entries holds every entry that has ever been in the object's ledger.
	entries map[crawl.InstanceRecord]bool
	// verified holds the instances that were found in the ledger, keyed by the name of their lock file.
	verified map[string]bool
	log      []string
}

func newObserver(namespace string, stateDirs map[string]string, owner int, live client.WithWatch, fail func(*violation)) *observer {
	return &observer{
		namespace: namespace, stateDirs: stateDirs, owner: owner, live: live, fail: fail, began: time.Now(),
		subjects: map[string]*subject{}, byInstance: map[string]*subject{}, instances: map[string]instance{},
		clouds:        map[string]fakeCloud{},
		orphanedSince: map[int]time.Time{}, faults: map[fault]int{}, changed: make(chan struct{}),
	}
}

// watch follows the objects until ctx is done. It relists them after an API server outage.
func (o *observer) watch(ctx context.Context) {
	for ctx.Err() == nil {
		if err := o.follow(ctx); err != nil {
			_ = sleep(ctx, 200*time.Millisecond)
		}
	}
}

func (o *observer) follow(ctx context.Context) error {
	var list crawl.ProxyList
	if err := o.live.List(ctx, &list, client.InNamespace(o.namespace)); err != nil {
		return err
	}
	o.relist(list.Items)
	w, err := o.live.Watch(ctx, &crawl.ProxyList{}, client.InNamespace(o.namespace), &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: list.ResourceVersion}})
	if err != nil {
		return err
	}
	defer w.Stop()
	for e := range w.ResultChan() {
		p, ok := e.Object.(*crawl.Proxy)
		switch {
		case !ok:
			return fmt.Errorf("the watch ended: %v", e.Object)
		case e.Type == watch.Deleted:
			o.observeDeletion(p)
		default:
			o.observe(p)
		}
	}
	return nil
}

func (o *observer) relist(items []crawl.Proxy) {
	listed := map[string]bool{}
	for i := range items {
		listed[string(items[i].UID)] = true
		o.observe(&items[i])
	}
	for _, s := range o.all() {
		if !listed[s.ref.UID] {
			o.observeDeletion(s.latest)
		}
	}
}

// all returns copies of the subjects that still exist, oldest first.
func (o *observer) all() []subject {
	o.mu.Lock()
	defer o.mu.Unlock()
	var all []subject
	for _, s := range o.subjects {
		if !s.deleted {
			all = append(all, *s)
		}
	}
	slices.SortFunc(all, func(a, b subject) int { return a.latest.CreationTimestamp.Compare(b.latest.CreationTimestamp.Time) })
	return all
}

// sizes returns the latest numbers of objects and instances.
func (o *observer) sizes() (objects, instances int) {
	objects = len(o.all())
	o.mu.Lock()
	defer o.mu.Unlock()
	return objects, len(o.instances)
}

func (o *observer) find(uid string) (s subject, found bool) {
	o.with(uid, func(there *subject) { s, found = *there, true })
	return s, found
}

// with calls f under the lock, if the object with this UID has been observed.
func (o *observer) with(uid string, f func(s *subject)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if s, ok := o.subjects[uid]; ok {
		f(s)
	}
}

// subject returns the subject for p, creating it if necessary. The caller holds o.mu.
func (o *observer) subject(p *crawl.Proxy) *subject {
	s, ok := o.subjects[string(p.UID)]
	if !ok {
		s = &subject{
			ref:      ref.Of(p),
			scriptID: p.Spec.Attributes[attributeScriptID],
			latest:   p,
			entries:  map[crawl.InstanceRecord]bool{},
			verified: map[string]bool{},
		}
		o.subjects[s.ref.UID], o.byInstance[provider.InstanceName(s.ref.UID)] = s, s
	}
	return s
}

// keepLines is how many log lines are retained per subject.
const keepLines = 120

// logf adds a line to a subject's log. The caller holds o.mu.
func (o *observer) logf(s *subject, format string, args ...any) {
	line := fmt.Sprintf("%8.3f ", time.Since(o.began).Seconds()) + fmt.Sprintf(format, args...)
	if s.log = append(s.log, line); len(s.log) > keepLines {
		s.log = s.log[1:]
	}
}

// note adds a line to the log of the object with this UID.
func (o *observer) note(uid, format string, args ...any) {
	o.with(uid, func(s *subject) { o.logf(s, format, args...) })
}

// abandon records that the object's instances may be left behind from now on.
func (o *observer) abandon(uid string) { o.with(uid, func(s *subject) { s.abandoned = true }) }

// disturb records an action on the object's workflow.
func (o *observer) disturb(uid string, a action) {
	o.with(uid, func(s *subject) {
		former := s.disturbed // copy on write: copies of the subject share the map
		s.disturbed = map[action]bool{a: true}
		maps.Copy(s.disturbed, former)
	})
}

// wake makes all waiters re-evaluate their conditions. The caller holds o.mu.
func (o *observer) wake() {
	close(o.changed)
	o.changed = make(chan struct{})
}

// await waits until the object with this UID has been observed and satisfies wanted.
func (o *observer) await(ctx context.Context, uid string, wanted func(s *subject) bool) error {
	return o.awaitCondition(ctx, func() bool {
		s, ok := o.subjects[uid]
		return ok && wanted(s)
	})
}

// awaitBacklog waits until at most limit objects are waiting for their first status. Paused objects do not
// count.
func (o *observer) awaitBacklog(ctx context.Context, limit int) error {
	return o.awaitCondition(ctx, func() bool {
		n := 0
		for _, s := range o.subjects {
			if !s.deleted && s.latest.Status.Sequence == 0 && !s.latest.Paused() {
				n++
			}
		}
		return n <= limit
	})
}

// awaitCondition waits until wanted, which is called under the lock, returns true.
func (o *observer) awaitCondition(ctx context.Context, wanted func() bool) error {
	for {
		o.mu.Lock()
		done, changed := wanted(), o.changed
		o.mu.Unlock()
		if done {
			return nil
		}
		if err := wait(ctx, changed); err != nil {
			return err
		}
	}
}
