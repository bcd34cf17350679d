package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// The time limits are long because they must allow for injected faults. A Create with an unknown outcome delays
// an object by 90 seconds, and each quota error by 5 minutes.
const (
	convergeLimit = 22 * time.Minute
	deleteLimit   = 7 * time.Minute
	endedLimit    = 5 * time.Minute
	nudgeEvery    = 10 * time.Second

	// maxUnreconciled is how many objects may be waiting for their first status when another one is created.
	maxUnreconciled = 12
)

// lifecycle runs a script, which describes a sequence of Proxy objects that share one name. Each object is
// created, put through its scripted steps and deleted before the next one is created.
func (r *run) lifecycle(ctx context.Context, s script) error {
	for i, l := range s.objects {
		r.slots <- struct{}{}
		a, err := r.admit(ctx, s, i)
		if err == nil {
			err = a.runSteps(ctx, l)
		}
		<-r.slots
		if err == nil {
			err = a.end(ctx, l)
		}
		r.progress.count(objectsFinished, 1)
		if err != nil {
			return err
		}
	}
	return nil
}

// admit creates the script's ith object. Objects are created one at a time, and creation pauses while too many of
// them are waiting for their first status. Running a script's steps on an object that Fairlead has not reconciled
// yet would test nothing.
func (r *run) admit(ctx context.Context, s script, i int) (*actor, error) {
	r.admission.Lock()
	defer r.admission.Unlock()
	if err := r.observer.awaitBacklog(ctx, maxUnreconciled); err != nil {
		return nil, err
	}
	r.progress.count(objectsCreated, 1)
	if i == 0 {
		r.progress.count(lifecyclesStarted, 1)
	}
	return r.newActor(ctx, s, i)
}

// newActor creates the script's ith object and its Secrets.
func (r *run) newActor(ctx context.Context, s script, i int) (*actor, error) {
	l := s.objects[i]
	scriptID := fmt.Sprintf("%d.%d", s.lifecycle, i+1)
	p := &crawl.Proxy{
		ObjectMeta: metav1.ObjectMeta{Namespace: kubeNamespace, Name: fmt.Sprintf("c-%04d", s.lifecycle)},
		Spec: crawl.ProxySpec{
			Mode: crawl.ModeManaged, Provider: providerNames[s.lifecycle%len(providerNames)], Port: crawl.DefaultPort,
			Attributes:  map[string]string{attributeScriptID: scriptID},
			Replacement: &crawl.Replacement{DrainTimeout: &metav1.Duration{Duration: l.drain}},
			HealthCheck: &crawl.HealthCheck{Interval: &metav1.Duration{Duration: time.Second}, FailureThreshold: 2},
		},
	}
	if r.cloud != "" {
		cloudKinds[r.cloud].spec(&p.Spec, s.lifecycle)
	}
	if l.secretAuth {
		p.Spec.AuthSecretRef = &crawl.LocalSecretRef{Name: authSecret(s.lifecycle)}
	}
	if l.secretCloudInit {
		p.Spec.CloudInit = cloudInit(s.lifecycle, true, 0)
	}
	a := &actor{run: r, lifecycle: s.lifecycle, ref: wire.ProxyRef{Namespace: p.Namespace, Name: p.Name}}
	if err := a.writeSecrets(ctx, uint64(i)); err != nil { // #nosec G115 -- a small index
		return nil, err
	}
	err := retry(ctx, "create Proxy "+p.Name, func(ctx context.Context) error { return r.create(ctx, p, scriptID) })
	if err != nil {
		return nil, err
	}
	a.ref.UID = string(p.UID)
	// Wait until the observer has seen the object. The observer keeps a log per object, and drops the lines for an
	// object that it has not seen.
	return a, r.observer.await(ctx, a.ref.UID, func(*subject) bool { return true })
}

// create creates the object, or adopts one that an earlier call created before its response was lost.
func (r *run) create(ctx context.Context, p *crawl.Proxy, scriptID string) error {
	created := p.DeepCopy()
	err := r.live.Create(ctx, created)
	if apierrors.IsAlreadyExists(err) {
		found := r.live.Get(ctx, client.ObjectKeyFromObject(p), created)
		if found != nil || created.Spec.Attributes[attributeScriptID] != scriptID {
			return errors.Join(err, found)
		}
		err = nil
	}
	if err == nil {
		*p = *created
	}
	return err
}

func (a *actor) runSteps(ctx context.Context, l objectScript) error {
	for _, st := range l.steps {
		a.awaitPrecondition(ctx, st.once)
		if err := sleep(ctx, st.after); err != nil {
			return err
		}
		if err := a.do(ctx, st); err != nil {
			return err
		}
	}
	return nil
}

// awaitPrecondition waits for a step's precondition, for at most preconditionTimeout.
func (a *actor) awaitPrecondition(ctx context.Context, m precondition) {
	limited, stop := context.WithTimeout(ctx, preconditionTimeout)
	defer stop()
	_ = a.observer.await(limited, a.ref.UID, func(s *subject) bool {
		switch m {
		case onceReady:
			return s.deleted || upToDate(s.latest)
		case onceCreating:
			return s.deleted || creating(s.latest)
		}
		return true
	})
}

// end deletes the object as its script specifies, and verifies that the deletion and the workflow complete.
func (a *actor) end(ctx context.Context, l objectScript) error {
	var err error
	switch l.ending {
	case deletedWhenReady, deletedWhenIdle:
		err = errors.Join(a.undos.Wait(), a.converge(ctx, l.ending == deletedWhenIdle))
	case abandoned:
		a.observer.abandon(a.ref.UID)
		err = a.annotate(ctx, crawl.AnnotationSkipCleanup, "true")
	}
	if err != nil {
		return err
	}
	if err := a.delete(ctx); err != nil {
		return err
	}
	if l.ending == abandonedMidway {
		a.observer.abandon(a.ref.UID)
		if err := a.annotate(ctx, crawl.AnnotationSkipCleanup, "true"); err != nil {
			return err
		}
	}

	if l.whileDeleting != "" {
		a.interruptNext(ctx, l.whileDeleting)
	}

	if err := a.awaitOrFail(ctx, deleteLimit+cloudKinds[a.cloud].hides, "the object is not deleted", func(s *subject) bool { return s.deleted }); err != nil {
		return err
	}
	if err := errors.Join(a.undos.Wait(), a.awaitEnded(ctx)); err != nil {
		return err
	}
	return a.readHistories(ctx)
}

// converge waits until the proxy is Ready and up to date. Meanwhile, it requests a replacement whenever the proxy
// cannot recover by itself (see needsOperator).
//
// If untilIdle is set, converge then waits on a.idle, which is closed once run.checkIdle has verified that every
// object has exactly one instance. That check starts when every script has either finished or is waiting here.
func (a *actor) converge(ctx context.Context, untilIdle bool) error {
	nudging, stop := context.WithCancel(ctx)
	var nudges sync.WaitGroup
	nudges.Go(func() { a.nudge(nudging) })
	defer nudges.Wait()
	defer stop()
	err := a.awaitOrFail(ctx, convergeLimit, "the proxy is not Ready", func(s *subject) bool { return upToDate(s.latest) })
	if err == nil && untilIdle {
		a.settled.Done()
		err = wait(ctx, a.idle)
	}
	return err
}

func (a *actor) nudge(ctx context.Context) {
	for i := 0; sleep(ctx, nudgeEvery) == nil; i++ {
		if s, _ := a.observer.find(a.ref.UID); needsOperator(s.latest) {
			_ = a.annotate(ctx, crawl.AnnotationReplace, "nudge-"+strconv.Itoa(i)) // fails only when ctx is done
		}
	}
}

// needsOperator reports whether p hit an injected permanent error or lost so many instances that Fairlead delays
// the next one (ReasonBudget). Fairlead must recover from every other fault without help.
func needsOperator(p *crawl.Proxy) bool {
	c := provisioned(p)
	return c.Reason == wire.ReasonBudget || c.Reason == wire.ReasonPermanent && strings.Contains(c.Message, injectedPermanent)
}

// awaitOrFail waits until the object satisfies wanted, and fails the run if that takes longer than limit.
func (a *actor) awaitOrFail(ctx context.Context, limit time.Duration, what string, wanted func(*subject) bool) error {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := a.observer.await(limited, a.ref.UID, wanted)
	if err != nil && ctx.Err() == nil {
		a.fail(&violation{stuck, a.ref.UID, what + " after " + limit.String()})
	}
	return err
}

func (a *actor) delete(ctx context.Context) error {
	a.observer.note(a.ref.UID, "script  delete")
	uid := types.UID(a.ref.UID)
	return retry(ctx, "delete Proxy "+a.ref.String(), func(ctx context.Context) error {
		p := &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Namespace: a.ref.Namespace, Name: a.ref.Name}}
		return client.IgnoreNotFound(a.live.Delete(ctx, p, client.Preconditions{UID: &uid}))
	})
}

// awaitEnded waits until the object has no running workflow.
func (a *actor) awaitEnded(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, endedLimit)
	defer cancel()
	err := retry(limited, "wait for the workflow to end", func(ctx context.Context) error {
		running, err := a.signaller.Running(ctx, a.ref)
		if running {
			err = errors.New("still running")
		}
		return err
	})
	if err != nil && ctx.Err() == nil {
		a.fail(&violation{stuck, a.ref.UID, "the object is deleted, but its workflow has not ended: " + err.Error()})
	}
	return err
}
