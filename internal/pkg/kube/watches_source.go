package kube

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
)

// source lists and watches for one informer, which has one kind in one namespace or in all.
type source struct {
	tracker  *WatchTracker
	server   toolscache.ListerWatcherWithContext
	informer toolscache.SharedIndexInformer

	// The first request sets resource, and namespace unless it covers the whole cluster.
	resource, namespace string
	// err is nil while the watch delivers.
	err error
	// denial is set while the watch counts as forbidden.
	denial error
	// These count the consecutive checks that found err set, no event, and the opposite of denial.
	failures, silence, contradictions int
}

// list returns an empty first list for a forbidden namespace, because the cache waits for every informer.
func (s *source) list(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
	list, err := s.server.ListWithContext(context.WithValue(ctx, sourceKey{}, s), options)
	if err == nil {
		return list, nil
	}

	s.record(err)

	// A later list must fail, because an empty one would delete the cached objects.
	if !s.isDenial(err) || s.informer.LastSyncResourceVersion() != "" || s.informer.HasSynced() {
		return nil, err
	}

	s.tracker.mu.Lock()
	defer s.tracker.mu.Unlock()

	s.tracker.setDenial(s, err)

	return &metav1.List{}, nil
}

func (s *source) watch(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
	w, err := s.server.WatchWithContext(context.WithValue(ctx, sourceKey{}, s), options)

	// A watch that replaces a list has delivered only at the bookmark that follows the existing objects.
	replacesList := options.SendInitialEvents != nil
	if err != nil || !replacesList {
		s.record(err)
	}

	// Wait for access here. The informer would log every attempt, and back off for up to a minute.
	if s.isDenial(err) && s.informer.HasSynced() {
		_ = wait.PollUntilContextCancel(ctx, s.tracker.interval, false, func(ctx context.Context) (bool, error) { // fails only at shutdown
			return !apierrors.IsForbidden(s.probe(ctx)), nil
		})
	}

	if err != nil {
		return nil, err
	}

	return watch.Filter(w, func(e watch.Event) (watch.Event, bool) {
		if e.Type == watch.Error {
			s.record(apierrors.FromObject(e.Object))
		} else if e.Type != watch.Added {
			s.record(nil)
		}

		return e, true
	}), nil
}

func (s *source) record(err error) {
	s.tracker.mu.Lock()
	defer s.tracker.mu.Unlock()

	if err != nil {
		err = fmt.Errorf("watch %s: %w", s.resource, err)
	}

	s.err = err
	s.silence = 0
}

func (s *source) state() (namespaced, failing bool) {
	s.tracker.mu.RLock()
	defer s.tracker.mu.RUnlock()

	return s.namespace != "", s.err != nil
}

// isDenial reports whether err forbids a single namespace.
func (s *source) isDenial(err error) bool {
	namespaced, _ := s.state()

	return namespaced && apierrors.IsForbidden(err)
}

// probe opens a watch that selects nothing. Kubernetes authorizes a watch only when it opens, so the informer's own
// would outlive its Role by up to 10 minutes.
func (s *source) probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()

	w, err := s.server.WatchWithContext(ctx, metav1.ListOptions{ResourceVersion: "0", FieldSelector: "metadata.name=fairlead-access-check"})
	if err == nil {
		w.Stop()
	}

	return err
}

func (s *source) check(ctx context.Context, serverAvailable func() bool) {
	namespaced, failing := s.state()
	failsAlone := failing && serverAvailable()

	var access error
	if namespaced {
		access = s.probe(ctx)
	}

	s.tracker.mu.Lock()
	defer s.tracker.mu.Unlock()

	s.silence++
	if s.silence > maxSilence && s.err == nil {
		s.err = fmt.Errorf("watch %s: no event or renewal for over 10 minutes", s.resource)
	}

	lost := s.denial == nil && apierrors.IsForbidden(access)
	regained := s.denial != nil && access == nil && !failing
	s.failures = consecutive(s.failures, failsAlone)
	s.contradictions = consecutive(s.contradictions, lost || regained)

	if s.contradictions >= confirmations {
		s.tracker.setDenial(s, access)
	}
}

func consecutive(count int, again bool) int {
	if !again {
		return 0
	}

	return count + 1
}
