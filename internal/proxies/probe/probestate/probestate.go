// Package probestate defines the Proxy annotations through which the prober and the HTTP API communicate. Only a
// Proxy's Temporal workflow may write its status. The annotations do not depend on that workflow, so the API stops
// leasing a dead proxy even while Temporal is down.
package probestate

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// These annotations deliberately do not use the prefix crawl.example.com/. Annotations with that prefix are hashed
// by Proxy.Inputs, so every change to them wakes the Proxy's workflow.
const (
	// AnnotationResult holds the prober's Result as JSON. The prober sets it when that result contradicts the
	// Healthy condition in the Proxy's status, and removes it once the status has caught up.
	AnnotationResult = "probe.crawl.example.com/result"
	// AnnotationRequested triggers a probe whenever its value changes.
	AnnotationRequested = "probe.crawl.example.com/requested"
)

// Result is the prober's verdict on one instance at one address.
type Result struct {
	Incarnation int64  `json:"incarnation,omitempty"`
	Host        string `json:"host"`
	Port        int32  `json:"port"`
	Healthy     bool   `json:"healthy"`
	Reason      string `json:"reason"`
	Message     string `json:"message,omitempty"`
}

// Patcher patches Proxy objects.
type Patcher interface {
	Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error
}

// Override returns the result that takes precedence over the Healthy condition of p, or nil.
func Override(p *crawl.Proxy) *Result {
	text, ok := p.Annotations[AnnotationResult]
	if !ok {
		return nil
	}
	var r Result
	if json.Unmarshal([]byte(text), &r) != nil || !r.Contradicts(p) {
		return nil
	}
	return &r
}

// RevealsClient reports whether the prober has found that p passes its client's address to sites.
func RevealsClient(p *crawl.Proxy) bool {
	if r := Override(p); r != nil {
		return r.Reason == wire.ReasonLeaksClient
	}

	c := p.Status.Condition(crawl.ConditionHealthy)

	return c != nil && c.Reason == wire.ReasonLeaksClient
}

// Contradicts reports whether the status of p has the opposite verdict on the same instance.
func (r Result) Contradicts(p *crawl.Proxy) bool {
	var incarnation int64
	if current := p.Status.Current(); current != nil {
		incarnation = current.Incarnation
	}
	if r.Incarnation != incarnation || r.Host != p.Status.IP || r.Port != p.Status.Port {
		return false
	}
	c := p.Status.Condition(crawl.ConditionHealthy)
	return c != nil && c.Status != metav1.ConditionUnknown && (c.Status == metav1.ConditionTrue) != r.Healthy
}

// SetOverride stores r on the Proxy, or removes the stored result if r is nil. It does not
// modify p.
func SetOverride(ctx context.Context, c Patcher, p *crawl.Proxy, r *Result) error {
	if r == nil {
		return annotate(ctx, c, p, AnnotationResult, nil)
	}
	text, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("encode probe result: %w", err)
	}
	return annotate(ctx, c, p, AnnotationResult, new(string(text)))
}

// RequestProbe asks the prober to probe p immediately. It does not modify p.
func RequestProbe(ctx context.Context, c Patcher, p *crawl.Proxy, now time.Time) error {
	return annotate(ctx, c, p, AnnotationRequested, new(now.UTC().Format(time.RFC3339)))
}

func annotate(ctx context.Context, c Patcher, p *crawl.Proxy, key string, value *string) error {
	type metadata struct {
		// UID makes the patch fail on a recreated object of the same name.
		UID         types.UID          `json:"uid"`
		Annotations map[string]*string `json:"annotations"`
	}
	patch, err := json.Marshal(map[string]metadata{"metadata": {p.UID, map[string]*string{key: value}}})
	if err == nil {
		object := &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Name}}
		err = c.Patch(ctx, object, client.RawPatch(types.MergePatchType, patch))
	}
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("update annotation %s of Proxy %s/%s: %w", key, p.Namespace, p.Name, err)
	}
	return nil
}
