package v1alpha1

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// SecretNames returns the sorted, deduplicated names of the Secrets that p references.
func (p *Proxy) SecretNames() []string {
	names := map[string]bool{}
	if c := p.Spec.CloudInit; c != nil && c.SecretRef != nil {
		names[c.SecretRef.Name] = true
	}
	if a := p.Spec.AuthSecretRef; a != nil {
		names[a.Name] = true
	}
	if h := p.Spec.HealthCheck; h != nil && h.CASecretRef != nil {
		names[h.CASecretRef.Name] = true
	}
	return slices.Sorted(maps.Keys(names))
}

// Inputs hashes everything that triggers a reconcile: the generation, the deletion state, the crawl.example.com
// annotations and the versions of the referenced Secrets. secretVersions maps the name of each referenced Secret
// to its resourceVersion. It must omit Secrets that lack LabelCloudInit, because a Proxy may not read those.
func (p *Proxy) Inputs(secretVersions map[string]string) string {
	inputs := struct {
		Generation  int64
		Deleting    bool
		Annotations map[string]string
		Secrets     map[string]string
		Copy        string `json:",omitempty"`
	}{
		Generation:  p.Generation,
		Deleting:    !p.DeletionTimestamp.IsZero(),
		Annotations: map[string]string{},
		Secrets:     map[string]string{},
	}
	// The origin annotation records the original UID, so a mismatch means that p was restored from a backup. Such
	// a copy must hash differently from the original. Otherwise its restored status.observedInputs would match,
	// and the copy would look already reconciled.
	if origin := p.Annotations[AnnotationOrigin]; origin != "" && !strings.Contains(origin, string(p.UID)) {
		inputs.Copy = string(p.UID) + origin
	}
	for k, v := range p.Annotations {
		if strings.HasPrefix(k, GroupVersion.Group+"/") {
			inputs.Annotations[k] = v
		}
	}
	if !inputs.Deleting { // no Secret is read for an object that is being deleted
		for _, name := range p.SecretNames() {
			inputs.Secrets[name] = secretVersions[name]
		}
	}
	// Marshal sorts map keys, and cannot fail for these types.
	data, _ := json.Marshal(inputs)
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:8])
}

// MaxReplaceValue is the length, in bytes, of the longest replace annotation that the status records verbatim.
// Fairlead's HTTP API never sets a longer value. Workflows cannot import this package, so package wire has a copy
// of the constant.
const MaxReplaceValue = 256

// ReplaceAsked returns the value of the replace annotation in the form that status.observedReplace records. A
// value longer than MaxReplaceValue is replaced by its hash.
func (p *Proxy) ReplaceAsked() string {
	v := p.Annotations[AnnotationReplace]
	if len(v) <= MaxReplaceValue {
		return v
	}
	sum := sha256.Sum256([]byte(v))
	return "sha256:" + hex.EncodeToString(sum[:8])
}

// ReplacePending reports whether a replacement request has not been handled yet.
func (p *Proxy) ReplacePending() bool {
	requested := p.ReplaceAsked()
	return requested != "" && requested != p.Status.ObservedReplace
}

// Paused reports whether all actions except deletion are suspended.
func (p *Proxy) Paused() bool { return p.Annotations[AnnotationPaused] == "true" }

// SkipsCleanup reports whether deleting p abandons its instances instead of deleting them.
func (p *Proxy) SkipsCleanup() bool { return p.Annotations[AnnotationSkipCleanup] == "true" }

// Released reports whether p is being deleted and Fairlead has nothing left to clean up. It returns false if
// another controller wrote the status (see Foreign). Such a Proxy may lack Fairlead's finalizer while its instance
// still exists.
func (p *Proxy) Released() bool {
	return !p.DeletionTimestamp.IsZero() && !slices.Contains(p.Finalizers, Finalizer) && !p.Foreign()
}

// Stalled reports whether p is not Ready for a reason that an operator must fix.
func (p *Proxy) Stalled() bool {
	c := p.Status.Condition(ConditionReady)
	return c != nil && c.Status != metav1.ConditionTrue &&
		(c.Reason == ReasonNeverHealthy || c.Reason == ReasonNoAddress || c.Reason == ReasonInvalidHealthCheck)
}

// Condition returns the condition of type t, or nil.
func (s *ProxyStatus) Condition(t string) *metav1.Condition {
	for i := range s.Conditions {
		if s.Conditions[i].Type == t {
			return &s.Conditions[i]
		}
	}
	return nil
}

// IsTrue reports whether the condition of type t is True.
func (s *ProxyStatus) IsTrue(t string) bool {
	c := s.Condition(t)
	return c != nil && c.Status == metav1.ConditionTrue
}

// ListenPort returns the port that an instance listens on: spec.port, or DefaultPort.
func (s *ProxySpec) ListenPort() int32 {
	if s.Port == 0 {
		return DefaultPort
	}
	return s.Port
}

// Scheme returns the protocol that clients use to connect to p.
func (p *Proxy) Scheme() Scheme {
	if p.Spec.Endpoint != nil && p.Spec.Endpoint.Scheme != "" {
		return p.Spec.Endpoint.Scheme
	}
	return SchemeHTTP
}

// Foreign reports whether the status was written by a controller other than Fairlead. Such a status has a
// provider ID, but no sequence number and no instances.
func (p *Proxy) Foreign() bool {
	return p.Status.Sequence == 0 && len(p.Status.Instances) == 0 && p.Status.ProviderID != ""
}

// Current returns the newest entry of status.instances, which is the one with the highest incarnation number. It
// returns nil if there are no entries. The instance may not be running yet, or may be in the process of being
// deleted.
func (s *ProxyStatus) Current() *InstanceRecord {
	var newest *InstanceRecord
	for i := range s.Instances {
		if r := &s.Instances[i]; newest == nil || r.Incarnation > newest.Incarnation {
			newest = r
		}
	}
	return newest
}

// DefaultDrainTimeout repeats the CRD's default, for objects without spec.replacement.
const DefaultDrainTimeout = 5 * time.Minute

// DrainTimeout returns how long a replacement waits for active leases to end.
func (p *Proxy) DrainTimeout() time.Duration {
	if p.Spec.Replacement == nil {
		return DefaultDrainTimeout
	}
	return DurationOr(p.Spec.Replacement.DrainTimeout, DefaultDrainTimeout)
}

// defaultBanWindow repeats the CRD's default, for objects stored before the CRD had one.
const defaultBanWindow = 10 * time.Minute

// BanLimit returns how many ban reports within window trigger a replacement. A count
// of 0 means no limit.
func (p *Proxy) BanLimit() (count int, window time.Duration) {
	if p.Spec.Replacement == nil || p.Spec.Replacement.Bans == nil {
		return 0, 0
	}
	bans := p.Spec.Replacement.Bans
	return int(bans.Count), DurationOr(bans.Window, defaultBanWindow)
}

// DurationOr returns d, or fallback when it is not set.
func DurationOr(d *metav1.Duration, fallback time.Duration) time.Duration {
	if d == nil {
		return fallback
	}
	return d.Duration
}

// InstanceUID returns the UID that names and labels the instances of p. It differs
// from p.UID only if p was restored from a backup.
func (p *Proxy) InstanceUID() string { return cmp.Or(p.Status.InstanceUID, string(p.UID)) }

// UnhealthyAfter returns how long an instance may be unresponsive before it is
// replaced, or 0 for no limit.
func (p *Proxy) UnhealthyAfter() time.Duration {
	if p.Spec.Replacement == nil {
		return 0
	}
	return DurationOr(p.Spec.Replacement.UnhealthyAfter, 0)
}
