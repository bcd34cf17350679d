package main

import (
	"context"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// verdict classifies a violation.
type verdict string

const (
	leaked    verdict = "leaked"
	duplicate verdict = "duplicate"
	stuck     verdict = "stuck"
	broken    verdict = "broken" // any other invariant
)

// violation describes a violated invariant.
type violation struct {
	verdict verdict
	uid     string // the object's UID, or empty if no single object is involved
	what    string
}

func (v *violation) Error() string { return string(v.verdict) + ": " + v.what }

// observe checks a new version of an object against the previous one. It reports a leak if an entry was removed
// from the ledger (status.instances) while its instance still exists. This check is valid even if p is already
// stale, because a removed entry is never added again.
func (o *observer) observe(p *crawl.Proxy) {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := o.subject(p)
	was := s.latest
	s.latest = p
	for _, e := range p.Status.Instances {
		s.entries[identity(e)] = true
	}
	if p.SkipsCleanup() {
		s.abandoned = true
	}
	o.logf(s, "object  %s", brief(p))
	defer o.wake()
	if p.Status.Sequence < was.Status.Sequence {
		o.fail(&violation{broken, s.ref.UID, fmt.Sprintf("status.sequence went from %d back to %d", was.Status.Sequence, p.Status.Sequence)})
	}
	if s.abandoned {
		return
	}
	for _, e := range was.Status.Instances {
		if entryOf(&p.Status, e) != nil {
			continue
		}
		if i, found := o.instanceNamed(e.Provider, e.Name); found && i.uid == s.ref.UID && i.entry() == identity(e) {
			o.fail(&violation{leaked, s.ref.UID, "status.instances lost the entry of " + i.String()})
		}
	}
	if controllerutil.ContainsFinalizer(was, crawl.Finalizer) && !controllerutil.ContainsFinalizer(p, crawl.Finalizer) {
		o.checkNoInstance(s, "the finalizer was removed")
	}
}

// observeDeletion records an object's deletion and checks that it left no instance.
func (o *observer) observeDeletion(p *crawl.Proxy) {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := o.subject(p)
	s.deleted = true
	o.logf(s, "object  deleted")
	defer o.wake()
	if p.SkipsCleanup() {
		s.abandoned = true
	}
	if !s.abandoned {
		o.checkNoInstance(s, "the object was deleted")
	}
}

// checkNoInstance reports a leak if the observed Proxy s still has an instance or any cloud resource.
func (o *observer) checkNoInstance(s *subject, since string) {
	if links := o.cloudResources(provider.InstanceName(s.ref.UID)); len(links) > 0 {
		o.fail(&violation{leaked, s.ref.UID, fmt.Sprintf("%s while %v exist", since, links)})
		return
	}
	for prov := range o.stateDirs {
		if i, found := o.instanceNamed(prov, provider.InstanceName(s.ref.UID)); found && i.uid == s.ref.UID {
			o.fail(&violation{leaked, s.ref.UID, since + " before " + i.String()})
		}
	}
}

// identity returns only the fields of e that identify an instance.
func identity(e crawl.InstanceRecord) crawl.InstanceRecord {
	return crawl.InstanceRecord{Provider: e.Provider, Place: e.Place, Name: e.Name, Incarnation: e.Incarnation}
}

// entryOf returns the ledger's entry for the same instance as e, or nil.
func entryOf(s *crawl.ProxyStatus, e crawl.InstanceRecord) *crawl.InstanceRecord {
	for i := range s.Instances {
		if identity(s.Instances[i]) == identity(e) {
			return &s.Instances[i]
		}
	}
	return nil
}

// inLedger reads a Proxy and looks up e in its status.instances. If the Proxy or the entry is missing, `problem`
// says which. If the Proxy exists and has the skip-cleanup annotation, inLedger returns neither an entry nor a
// problem. It returns an error if the API server is unavailable.
func inLedger(ctx context.Context, live client.Reader, ref wire.ProxyRef, e crawl.InstanceRecord) (found *crawl.InstanceRecord, problem string, err error) {
	var p crawl.Proxy
	err = live.Get(ctx, types.NamespacedName{Namespace: ref.Namespace, Name: ref.Name}, &p)
	switch {
	case client.IgnoreNotFound(err) != nil:
		return nil, "", err
	case err != nil || string(p.UID) != ref.UID:
		return nil, "its object is deleted", nil
	case p.SkipsCleanup():
		return nil, "", nil
	}
	if found = entryOf(&p.Status, e); found == nil {
		problem = fmt.Sprintf("status.instances has only %+v", p.Status.Instances)
	}
	return found, problem, nil
}

// brief summarizes an object in one line.
func brief(p *crawl.Proxy) string {
	var b strings.Builder
	fmt.Fprintf(&b, "generation %d, status %d %s", p.Generation, p.Status.Sequence, p.Status.Phase)
	if c := p.Status.Condition(crawl.ConditionReady); c != nil {
		fmt.Fprintf(&b, " (%s %s)", c.Reason, c.Message)
	}
	if p.Status.IP != "" {
		fmt.Fprintf(&b, " at %s:%d", p.Status.IP, p.Status.Port)
	}
	for _, e := range p.Status.Instances {
		fmt.Fprintf(&b, ", %s/%d", e.Provider, e.Incarnation)
		if e.AttemptUntil != nil {
			b.WriteString(" until " + e.AttemptUntil.UTC().Format("02T15:04:05"))
		}
	}
	for _, a := range []string{crawl.AnnotationPaused, crawl.AnnotationReplace, crawl.AnnotationSkipCleanup} {
		if v := p.Annotations[a]; v != "" {
			b.WriteString(", " + strings.TrimPrefix(a, crawl.GroupVersion.Group+"/") + "=" + v)
		}
	}
	if !p.DeletionTimestamp.IsZero() {
		b.WriteString(", being deleted")
	}
	return b.String()
}
