package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// jobDuration is long enough for the worker to be killed while a hook runs.
const jobDuration = 200 * time.Millisecond

// cluster simulates the controllers and nodes that the test cluster lacks: it completes Jobs and marks
// Deployments available. It also records every Job that is created.
type cluster struct {
	client client.WithWatch
	stop   func(error)

	work sync.WaitGroup
	mu   sync.Mutex
	jobs map[types.UID]job
}

// job is the record of a created Job.
type job struct {
	namespace, name, run string
	succeeded            bool
}

// run starts watches that last until ctx is done. If a watch ends early, the whole chaos test fails. Restarting
// the watch would not be safe, because a Job could be created and deleted unnoticed in the gap.
func (c *cluster) run(ctx context.Context) error {
	c.jobs = map[types.UID]job{}
	// With etcd 3.4, a watch that asks for the latest state fails while the API server's cache lags. Without a timeout,
	// the API server ends a watch after 30 to 60 minutes.
	cached := &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: "0", TimeoutSeconds: new(int64(24 * time.Hour / time.Second))}}
	jobs, err := c.client.Watch(ctx, &batchv1.JobList{}, cached)
	if err != nil {
		return fmt.Errorf("watch Jobs: %w", err)
	}
	deployments, err := c.client.Watch(ctx, &appsv1.DeploymentList{}, cached)
	if err != nil {
		jobs.Stop()
		return fmt.Errorf("watch Deployments: %w", err)
	}
	for _, w := range []watch.Interface{jobs, deployments} {
		c.work.Go(func() {
			defer w.Stop()
			for e := range w.ResultChan() {
				c.handleEvent(ctx, e)
			}
			if ctx.Err() == nil {
				c.stop(errors.New("an API server watch ended, so Jobs may have been missed"))
			}
		})
	}
	return nil
}

func (c *cluster) handleEvent(ctx context.Context, e watch.Event) {
	switch o := e.Object.(type) {
	case *batchv1.Job:
		c.mu.Lock()
		_, known := c.jobs[o.UID]
		first := !known && !c.wasCreated(o.Namespace, o.Name)
		c.jobs[o.UID] = job{o.Namespace, o.Name, o.Annotations[addons.AnnotationHookRun], c.jobs[o.UID].succeeded || o.Status.Succeeded > 0}
		c.mu.Unlock()
		if !known {
			c.work.Go(func() { c.finish(ctx, o.DeepCopy(), first && failsFirst(o.Name)) })
		}
	case *appsv1.Deployment:
		if e.Type != watch.Deleted && o.Status.ObservedGeneration != o.Generation {
			c.markAvailable(ctx, o)
		}
	}
}

// wasCreated reports whether a Job with this name was created earlier. The caller holds c.mu.
func (c *cluster) wasCreated(namespace, name string) bool {
	for _, j := range c.jobs {
		if j.namespace == namespace && j.name == name {
			return true
		}
	}
	return false
}

func failsFirst(name string) bool {
	return slices.ContainsFunc(hookJobs, func(h hookSpec) bool { return h.failsOnce && h.name == name })
}

// finish marks a Job as succeeded or failed after jobDuration, unless it has been deleted.
func (c *cluster) finish(ctx context.Context, o *batchv1.Job, fails bool) {
	if sleep(ctx, jobDuration) != nil {
		return
	}
	now := metav1.Now()
	o.Status = batchv1.JobStatus{StartTime: &now}
	end := []batchv1.JobConditionType{batchv1.JobSuccessCriteriaMet, batchv1.JobComplete}
	if fails {
		o.Status.Failed = 1
		end = []batchv1.JobConditionType{batchv1.JobFailureTarget, batchv1.JobFailed}
	} else {
		o.Status.Succeeded, o.Status.CompletionTime = 1, &now
	}
	for _, t := range end {
		o.Status.Conditions = append(o.Status.Conditions, batchv1.JobCondition{Type: t, Status: corev1.ConditionTrue, LastProbeTime: now, LastTransitionTime: now})
	}
	o.ResourceVersion = ""
	if err := c.client.Status().Update(ctx, o); client.IgnoreNotFound(err) != nil && ctx.Err() == nil {
		c.stop(fmt.Errorf("finish Job %s/%s: %w", o.Namespace, o.Name, err))
	}
}

// markAvailable sets a Deployment's status as if its pods were ready.
func (c *cluster) markAvailable(ctx context.Context, o *appsv1.Deployment) {
	o.Status = appsv1.DeploymentStatus{
		ObservedGeneration: o.Generation, Replicas: 1, UpdatedReplicas: 1, ReadyReplicas: 1, AvailableReplicas: 1,
		Conditions: []appsv1.DeploymentCondition{
			{Type: appsv1.DeploymentAvailable, Status: corev1.ConditionTrue},
			{Type: appsv1.DeploymentProgressing, Status: corev1.ConditionTrue, Reason: "NewReplicaSetAvailable"},
		},
	}
	err := c.client.Status().Update(ctx, o)
	if apierrors.IsConflict(err) || apierrors.IsNotFound(err) || ctx.Err() != nil {
		return // after a conflict, the watch delivers the newer version
	}
	if err != nil {
		c.stop(fmt.Errorf("mark Deployment %s/%s available: %w", o.Namespace, o.Name, err))
	}
}

// jobsIn returns all Jobs that were ever created in a namespace, by name.
func (c *cluster) jobsIn(namespace string) map[string][]job {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := map[string][]job{}
	for _, j := range c.jobs {
		if j.namespace == namespace {
			all[j.name] = append(all[j.name], j)
		}
	}
	return all
}

// sleep waits for d. It returns an error if ctx is done first.
func sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-t.C:
		return nil
	}
}
