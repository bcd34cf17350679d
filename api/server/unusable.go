package server

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"k8s.io/utils/clock"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/secrets"
)

// skipDuration is how long a proxy with unusable credentials is excluded from leasing. Once its Secret is
// corrected, the proxy can be leased again after at most this long.
const skipDuration = 5 * time.Second

// credentialsError means that a proxy cannot be leased because its credentials are unavailable.
type credentialsError struct {
	proxy string
	err   error
}

func (e *credentialsError) Error() string {
	return "proxy " + e.proxy + " cannot be leased: " + e.err.Error()
}

func (e *credentialsError) Unwrap() error { return e.err }

// errRotated means that the proxy's Secret changed after its instance was created. The error clears when the
// instance is replaced, which happens automatically unless the Proxy is paused.
var errRotated = errors.New("its Secret changed, and the credentials of the running instance are unavailable until it is replaced")

// credentialsCurrent reports whether the running instance of p accepts c. The credentials of an External proxy
// are managed elsewhere and assumed to be current.
func credentialsCurrent(p *crawl.Proxy, c *secrets.Credentials) bool {
	return c == nil || p.Spec.Mode == crawl.ModeExternal || c.Version == p.Status.CredentialsVersion
}

// transient reports whether the Secret could not be read, as opposed to being invalid or rotated. A failed read
// says nothing about the proxy, so the proxy is not skipped. The lease request fails instead.
func (e *credentialsError) transient() bool {
	return !errors.Is(e, secrets.ErrUnusable) && !errors.Is(e, errRotated)
}

// remedy returns a message suffix that explains how to fix the skipped proxy, or "" if e is nil.
func (e *credentialsError) remedy() string {
	if e == nil {
		return ""
	}
	if errors.Is(e, errRotated) {
		return "; " + e.Error()
	}
	return fmt.Sprintf(`; %v; its authSecretRef must name a Secret with the label %s: "true" and the keys %s and %s`,
		e, crawl.LabelCloudInit, crawl.SecretKeyUsername, crawl.SecretKeyPassword)
}

// skippedProxies records the proxies that are excluded from leasing because of their credentials. It is used to
// explain why a lease request found no proxy.
type skippedProxies struct {
	clock clock.PassiveClock

	mu      sync.Mutex
	entries []skippedProxy
}

type skippedProxy struct {
	proxy *crawl.Proxy
	err   *credentialsError
	until time.Time
}

// add records that p is skipped because of err. The entry expires after skipDuration. If many proxies share a
// broken Secret, the caller adds only one of them, so the list stays short.
func (s *skippedProxies) add(p *crawl.Proxy, err *credentialsError) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.prune()
	s.entries = append(s.entries, skippedProxy{p, err, s.clock.Now().Add(skipDuration)})
}

// find returns the error of one skipped proxy that matches selected, or nil.
func (s *skippedProxies) find(selected attributes.Selector) *credentialsError {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.prune()
	for _, n := range s.entries {
		if attributes.Matches(n.proxy.Namespace, selected, n.proxy.Spec.Attributes, nil) {
			return n.err
		}
	}
	return nil
}

func (s *skippedProxies) prune() {
	now := s.clock.Now()
	for len(s.entries) > 0 && !now.Before(s.entries[0].until) {
		s.entries = s.entries[1:]
	}
}
