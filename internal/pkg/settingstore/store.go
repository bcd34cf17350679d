// Package settingstore holds the tokens, site entries and receivers that commands add to an installation in a cluster.
// They are in one Secret, so that RBAC can name it. Helm does not manage that Secret, so no upgrade or rollback changes it.
package settingstore

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	corev1apply "k8s.io/client-go/applyconfigurations/core/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Label marks the Secret, for a restore.
const Label = "fairlead.rendimiento.ai/settings"

// ReadOnlyRemedy explains how to change a stored entry while the Store is read-only.
const ReadOnlyRemedy = "a command stored it, so set settings.writable to true first"

const (
	readTimeout = 10 * time.Second
	// watchTimeout limits how long a watch that has silently failed hides a change.
	watchTimeout = 30 * time.Second
)

// conflictBackoff allows for a script that runs many commands at once, through several replicas.
var conflictBackoff = wait.Backoff{Steps: 40, Duration: 10 * time.Millisecond, Factor: 1.1, Jitter: 1}

// Store is a copy of the Secret. Its methods are safe for concurrent use.
type Store struct {
	// Client must bypass the cache.
	Client client.WithWatch
	Key    client.ObjectKey
	// ReadOnly means that the entries apply, but may not be changed.
	ReadOnly bool

	// mu orders the reads and writes, so that an older version never replaces a newer one.
	mu     sync.Mutex
	latest atomic.Pointer[Version]
	err    atomic.Pointer[error]
}

// Version is the content of the Secret at one time. It must not be modified.
type Version struct{ Data map[string]string }

// Latest returns the same pointer until the content changes. It returns nil until the Secret has been read. A Secret
// that does not exist is empty.
func (s *Store) Latest() *Version { return s.latest.Load() }

// Writable reports whether Update may be called. s may be nil.
func (s *Store) Writable() bool { return s != nil && !s.ReadOnly }

// Err returns the error of the last read.
func (s *Store) Err() error {
	if err := s.err.Load(); err != nil {
		return *err
	}

	return nil
}

// Refresh reads the Secret.
func (s *Store) Refresh(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	_, err := s.read(ctx)

	return err
}

// Follow reads the Secret whenever it changes, until ctx is canceled. If it cannot watch, it reads every second.
func (s *Store) Follow(ctx context.Context) error {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		watching, cancel := context.WithTimeout(ctx, watchTimeout)
		defer cancel()

		// The version "0" starts the watch at once, from the API server's cache.
		w, err := s.Client.Watch(watching, &corev1.SecretList{}, client.MatchingFields{"metadata.name": s.Key.Name},
			&client.ListOptions{Namespace: s.Key.Namespace, Raw: &metav1.ListOptions{ResourceVersion: "0"}})
		if err == nil {
			defer w.Stop()
		}

		// The read follows the start of the watch, because a deletion between the two would have no event.
		if s.Refresh(ctx) != nil || err != nil {
			return
		}

		for range w.ResultChan() {
			if s.Refresh(ctx) != nil {
				return
			}
		}
	}, time.Second)

	return nil
}

// Update calls change with a copy of the current data, and stores the result unless dryRun is true. It calls
// change again if another replica has written meanwhile. During the call, Latest returns the same data.
func (s *Store) Update(ctx context.Context, dryRun bool, change func(data map[string]string) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	return retry.RetryOnConflict(conflictBackoff, func() error {
		secret, err := s.read(ctx)
		if err == nil && secret.ResourceVersion == "" && !dryRun {
			secret, err = s.create(ctx)
		}

		if err != nil {
			return err
		}

		data := maps.Clone(s.Latest().Data)
		if err := change(data); err != nil || dryRun {
			return err
		}

		secret.Data = map[string][]byte{}
		for key, value := range data {
			secret.Data[key] = []byte(value)
		}

		if err := s.Client.Update(ctx, secret); err != nil {
			return fmt.Errorf("write Secret %s: %w", s.Key, err)
		}

		s.publish(secret)

		return nil
	})
}

// create uses server-side apply, because RBAC can limit only that kind of creation to one name.
func (s *Store) create(ctx context.Context) (*corev1.Secret, error) {
	empty := corev1apply.Secret(s.Key.Name, s.Key.Namespace).WithLabels(map[string]string{Label: "true"})
	if err := s.Client.Apply(ctx, empty, client.FieldOwner("fairlead")); err != nil {
		return nil, fmt.Errorf("create Secret %s: %w", s.Key, err)
	}

	return s.read(ctx)
}

func (s *Store) read(ctx context.Context) (*corev1.Secret, error) {
	// A caller that disconnects must not make the store appear unavailable.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readTimeout)
	defer cancel()

	secret := &corev1.Secret{}

	err := s.Client.Get(ctx, s.Key, secret)
	if err != nil && !apierrors.IsNotFound(err) {
		err = fmt.Errorf("read Secret %s: %w", s.Key, err)
		s.err.Store(&err)

		return nil, err
	}

	s.err.Store(nil)
	s.publish(secret)

	return secret, nil
}

func (s *Store) publish(secret *corev1.Secret) {
	data := map[string]string{}
	for key, value := range secret.Data {
		data[key] = string(value)
	}

	if before := s.Latest(); before == nil || !maps.Equal(before.Data, data) {
		s.latest.Store(&Version{data})
	}
}
