package manifest

import (
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// This file passes the API server's responses from an apply to the health check that follows it, so that the check need
// not read objects that were created a moment ago.

// CreatedObjects holds the responses of one apply. It is safe for concurrent use. A nil *CreatedObjects stores nothing.
type CreatedObjects struct{ responses sync.Map }

// Add stores a new workload or Service. It ignores other kinds: a custom resource without a status counts as healthy,
// so its response proves nothing.
func (c *CreatedObjects) Add(id ID, o *unstructured.Unstructured) {
	if c != nil && (id.Group == "apps" || id.GroupKind.String() == "Service") {
		c.responses.Store(id, o)
	}
}

// Get returns what Add stored, or nil.
func (c *CreatedObjects) Get(id ID) *unstructured.Unstructured {
	if c == nil {
		return nil
	}

	stored, _ := c.responses.Load(id)
	o, _ := stored.(*unstructured.Unstructured)

	return o
}

// Version returns the resourceVersion of what Add stored, or "".
func (c *CreatedObjects) Version(id ID) string {
	if o := c.Get(id); o != nil {
		return o.GetResourceVersion()
	}

	return ""
}
