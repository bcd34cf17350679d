package render

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
)

// Lookup reads an object, or a list if the name is empty. It returns nil if nothing is found, and
// ignores the namespace for cluster-scoped kinds.
type Lookup func(ctx context.Context, q Question) (map[string]any, error)

// Question holds the arguments of a template's lookup call.
type Question struct {
	APIVersion, Kind, Namespace, Name string
}

// Answer records the result of a lookup.
type Answer struct {
	Question

	// Digest is a hash of the object, computed with Request.Hash, or "" if the object was not found. It excludes
	// metadata that changes on every write, such as resourceVersion.
	Digest string
}

// Ask performs a lookup and returns its Answer. If that differs from the Answer stored with a render, the
// render is stale.
func (r Request) Ask(ctx context.Context, q Question) (Answer, error) {
	_, answer, err := r.ask(ctx, q)
	return answer, err
}

func (r Request) ask(ctx context.Context, q Question) (map[string]any, Answer, error) {
	object, err := r.Lookup(ctx, q)
	if err != nil {
		return nil, Answer{}, fmt.Errorf("look up %s %s %s/%s: %w", q.APIVersion, q.Kind, q.Namespace, q.Name, err)
	}
	if object == nil {
		return nil, Answer{Question: q}, nil
	}
	data, err := json.Marshal(withoutVolatileMetadata(object))
	if err != nil {
		return nil, Answer{}, fmt.Errorf("digest of %s %s/%s: %w", q.Kind, q.Namespace, q.Name, err)
	}
	return object, Answer{Question: q, Digest: r.Hash(data)}, nil
}

// recorder caches and records lookups, so that all templates see the same results.
type recorder struct {
	ctx   context.Context //nolint:containedctx // a template's lookup call has no context to pass
	req   Request
	known map[Question]map[string]any
	asked map[Question]Answer

	interceptor interceptor
}

func newRecorder(ctx context.Context, req Request) *recorder {
	return &recorder{ctx: ctx, req: req, known: map[Question]map[string]any{}, asked: map[Question]Answer{}, interceptor: newInterceptor(req.Replay)}
}

// answers returns the results, sorted by question.
func (r *recorder) answers() []Answer {
	return slices.SortedFunc(maps.Values(r.asked), func(a, b Answer) int {
		return cmp.Or(cmp.Compare(a.APIVersion, b.APIVersion), cmp.Compare(a.Kind, b.Kind),
			cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
}

func (r *recorder) ask(q Question) (*unstructured.Unstructured, error) {
	if q.APIVersion == replayAPI && r.req.Replay != nil {
		return &unstructured.Unstructured{Object: map[string]any{"f": r.interceptor.function(q.Kind, q.Name)}}, nil
	}

	object, ok := r.known[q]
	if !ok && r.req.Lookup != nil {
		var answer Answer
		var err error
		if object, answer, err = r.req.ask(r.ctx, q); err != nil {
			return nil, err
		}
		r.known[q], r.asked[q] = object, answer
	}
	if object == nil { // Helm converts NotFound to an empty map
		return nil, apierrors.NewNotFound(schema.GroupResource{Resource: q.Kind}, q.Name)
	}
	return &unstructured.Unstructured{Object: runtime.DeepCopyJSON(object)}, nil // a copy, because templates may modify it
}

// withoutVolatileMetadata copies an object or list without the metadata that changes on every write.
func withoutVolatileMetadata(object map[string]any) map[string]any {
	object = maps.Clone(object)
	if metadata, ok := object["metadata"].(map[string]any); ok {
		metadata = maps.Clone(metadata)
		for _, field := range []string{"resourceVersion", "managedFields", "generation"} {
			delete(metadata, field)
		}
		object["metadata"] = metadata
	}
	if items, ok := object["items"].([]any); ok {
		items = slices.Clone(items)
		for i := range items {
			if item, ok := items[i].(map[string]any); ok {
				items[i] = withoutVolatileMetadata(item)
			}
		}
		object["items"] = items
	}
	return object
}

// GetClientFor implements engine.ClientProvider. It reports every kind as namespaced, so that Helm
// always passes the namespace.
func (r *recorder) GetClientFor(apiVersion, kind string) (dynamic.NamespaceableResourceInterface, bool, error) {
	return lookupClient{recorder: r, question: Question{APIVersion: apiVersion, Kind: kind}}, true, nil
}

// lookupClient implements the three methods that Helm's engine calls. The embedded interface is nil, so any
// other method panics.
type lookupClient struct {
	dynamic.NamespaceableResourceInterface

	recorder *recorder
	question Question
}

func (c lookupClient) Namespace(namespace string) dynamic.ResourceInterface {
	c.question.Namespace = namespace
	return c
}

func (c lookupClient) Get(_ context.Context, name string, _ metav1.GetOptions, _ ...string) (*unstructured.Unstructured, error) {
	c.question.Name = name
	return c.recorder.ask(c.question)
}

func (c lookupClient) List(context.Context, metav1.ListOptions) (*unstructured.UnstructuredList, error) {
	object, err := c.recorder.ask(c.question)
	if err != nil {
		return nil, err
	}
	items, err := object.ToList()
	if err != nil {
		return nil, fmt.Errorf("look up %s %s: %w", c.question.APIVersion, c.question.Kind, err)
	}
	return items, nil
}
