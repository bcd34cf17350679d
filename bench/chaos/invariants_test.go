package main

import (
	"context"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

const uid = "5f0c7f5e-0000-4000-8000-000000000001"

// proxyBuilder builds the Proxy versions that the observer sees.
type proxyBuilder struct{ *crawl.Proxy }

func newProxy(sequence int64) proxyBuilder {
	return proxyBuilder{&crawl.Proxy{
		ObjectMeta: metav1.ObjectMeta{Namespace: kubeNamespace, Name: "c-0001", UID: uid, Finalizers: []string{crawl.Finalizer}},
		Status:     crawl.ProxyStatus{Sequence: sequence},
	}}
}

func (b proxyBuilder) ledger(incarnations ...int64) proxyBuilder {
	for _, n := range incarnations {
		b.Status.Instances = append(b.Status.Instances, crawl.InstanceRecord{Provider: "red", Name: provider.InstanceName(uid), Incarnation: n})
	}
	return b
}

func (b proxyBuilder) withoutFinalizer() proxyBuilder {
	b.Finalizers = nil
	return b
}

func (b proxyBuilder) skipCleanup() proxyBuilder {
	b.Annotations = map[string]string{crawl.AnnotationSkipCleanup: "true"}
	return b
}

func newTestObserver(t *testing.T, live client.WithWatch) (o *observer, broken *[]verdict) {
	broken = &[]verdict{}
	fail := func(v *violation) { *broken = append(*broken, v.verdict) }
	return newObserver(kubeNamespace, map[string]string{"red": t.TempDir(), "blue": t.TempDir()}, 1, live, fail), broken
}

// at returns the Proxy with its ledger entries placed in the state directory of provider red.
func (b proxyBuilder) at(o *observer) *crawl.Proxy {
	p := b.DeepCopy()
	for i := range p.Status.Instances {
		p.Status.Instances[i].Place = o.stateDirs["red"] + "#here"
	}
	return p
}

func TestObserve(t *testing.T) {
	tests := []struct {
		name string
		// onDisk is the incarnation whose directory exists, or 0 for none.
		onDisk int64
		seen   []proxyBuilder
		gone   bool // the object is then deleted
		want   []verdict
	}{
		{name: "the ledger lists the existing instance", onDisk: 1, seen: []proxyBuilder{newProxy(1).ledger(1), newProxy(2).ledger(1)}},
		{name: "an entry is removed with its instance", seen: []proxyBuilder{newProxy(1).ledger(1), newProxy(2)}},
		{name: "an entry is removed before its instance", onDisk: 1, seen: []proxyBuilder{newProxy(1).ledger(1), newProxy(2)}, want: []verdict{leaked}},
		{name: "an entry is removed once its successor exists", onDisk: 2, seen: []proxyBuilder{newProxy(1).ledger(1), newProxy(2).ledger(2)}},
		{name: "the finalizer is removed last", seen: []proxyBuilder{newProxy(1).ledger(1), newProxy(2), newProxy(2).withoutFinalizer()}, gone: true},
		{name: "the finalizer is removed before the instance", onDisk: 1, seen: []proxyBuilder{newProxy(1).ledger(1), newProxy(1).ledger(1).withoutFinalizer()}, want: []verdict{leaked}},
		{name: "the object is deleted before the instance", onDisk: 1, seen: []proxyBuilder{newProxy(1).ledger(1)}, gone: true, want: []verdict{leaked}},
		{name: "an abandoned instance may stay", onDisk: 1, seen: []proxyBuilder{newProxy(1).ledger(1), newProxy(1).ledger(1).skipCleanup(), newProxy(2).skipCleanup().withoutFinalizer()}, gone: true},
		{name: "the sequence decreases", seen: []proxyBuilder{newProxy(2), newProxy(1)}, want: []verdict{broken}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			o, got := newTestObserver(t, nil)
			if tt.onDisk > 0 {
				writeInstance(t, o.stateDirs["red"], instance{name: provider.InstanceName(uid), uid: uid, incarnation: tt.onDisk, lockFile: "life-x"})
			}
			for _, b := range tt.seen {
				o.observe(b.at(o))
			}
			if tt.gone {
				o.observeDeletion(tt.seen[len(tt.seen)-1].at(o))
			}
			if diff := cmp.Diff(append([]verdict{}, tt.want...), *got); diff != "" {
				t.Errorf("violations (-want +got):\n%s", diff)
			}
		})
	}
}

func TestRelistMarksMissingObjectsDeleted(t *testing.T) {
	o, got := newTestObserver(t, nil)
	writeInstance(t, o.stateDirs["red"], instance{name: provider.InstanceName(uid), uid: uid, incarnation: 1, lockFile: "life-x"})
	o.observe(newProxy(1).ledger(1).Proxy)
	o.relist(nil)
	if s, found := o.find(uid); !found || !s.deleted {
		t.Errorf("the object is not marked deleted: %+v", s)
	}
	if diff := cmp.Diff([]verdict{leaked}, *got); diff != "" {
		t.Errorf("violations (-want +got):\n%s", diff)
	}
}

func TestUnreadyProxyIsNotALeak(t *testing.T) {
	name := provider.InstanceName(uid)
	o, _ := newTestObserver(t, nil)
	o.observe(newProxy(3).ledger(1).Proxy)
	whole := func() inventory { return inventory{dirs: map[string]int{name: 1}, processes: map[string]int{name: 1}} }
	if err := o.match(whole()); !errors.Is(err, errUnready) {
		t.Errorf("the verdict is %v", err)
	}
	more := whole()
	more.processes["proxy-x"] = 1
	if err := o.match(more); err == nil || errors.Is(err, errUnready) {
		t.Errorf("with an unowned process the verdict is %v", err)
	}
}

func TestUncheckedCreateIsVerifiedAfterTheOutage(t *testing.T) {
	unchecked := func(o *observer) call {
		e := newProxy(1).ledger(2).at(o).Status.Instances[0]
		return call{Instance: e.Name, Method: methodCreate, Unchecked: &e}
	}
	for _, tt := range []struct {
		name    string
		seen    proxyBuilder // before
		live    client.Reader
		pending int
		want    []verdict
	}{
		{name: "its entry was seen before", seen: newProxy(1).ledger(2), live: down{}},
		{name: "the API server is still down", seen: newProxy(1), live: down{}, pending: 1},
		{name: "the entry is not there", seen: newProxy(1), live: oneObject{p: newProxy(1).ledger(1).Proxy}, want: []verdict{leaked}},
		{name: "the object is gone", seen: newProxy(1), live: oneObject{}, want: []verdict{leaked}},
		{name: "the instance may be left behind", seen: newProxy(1).skipCleanup(), live: oneObject{}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o, got := newTestObserver(t, readOnly{Reader: tt.live})
			o.observe(tt.seen.at(o))
			o.recordCall(unchecked(o))
			o.verifyUnchecked(t.Context())
			if diff := cmp.Diff(append([]verdict{}, tt.want...), *got); diff != "" || len(o.unchecked) != tt.pending {
				t.Errorf("%d are left; violations (-want +got):\n%s", len(o.unchecked), diff)
			}
		})
	}
}

// readOnly is a client whose reads go to Reader.
type readOnly struct {
	client.WithWatch
	client.Reader
}

func (r readOnly) Get(ctx context.Context, key client.ObjectKey, into client.Object, o ...client.GetOption) error {
	return r.Reader.Get(ctx, key, into, o...)
}

func (r readOnly) List(ctx context.Context, into client.ObjectList, o ...client.ListOption) error {
	return r.Reader.List(ctx, into, o...)
}

func TestMatch(t *testing.T) {
	name := provider.InstanceName(uid)
	ready := newProxy(3).ledger(1)
	ready.Status.Phase = crawl.PhaseReady
	for _, tt := range []struct {
		name            string
		dirs, processes map[string]int
		idle            []string
		gone, fails     bool
	}{
		{name: "one of each", dirs: map[string]int{name: 1}, processes: map[string]int{name: 1}},
		{name: "no process", dirs: map[string]int{name: 1}, fails: true},
		{name: "two processes", dirs: map[string]int{name: 1}, processes: map[string]int{name: 2}, fails: true},
		{name: "a process that does not listen", dirs: map[string]int{name: 1}, processes: map[string]int{name: 1}, idle: []string{name}, fails: true},
		{name: "nothing left of a deleted object", gone: true},
		{name: "a directory of a deleted object", dirs: map[string]int{name: 1}, gone: true, fails: true},
		{name: "an unowned process", dirs: map[string]int{name: 1}, processes: map[string]int{name: 1, "proxy-x": 1}, fails: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o, _ := newTestObserver(t, nil)
			o.observe(ready.Proxy)
			if tt.gone {
				o.observeDeletion(ready.Proxy)
			}
			if err := o.match(inventory{tt.dirs, tt.processes, tt.idle}); (err != nil) != tt.fails {
				t.Errorf("the verdict is %v", err)
			}
		})
	}
}
