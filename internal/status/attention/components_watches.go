package attention

import (
	"slices"
	"strings"

	coordination "k8s.io/api/coordination/v1"

	api "example.com/fairlead/api/client"
)

// NamespacesRemedy resolves the state Down of the component Namespaces.
const NamespacesRemedy = "remove the namespace from the chart's value `namespaces` (or from --namespace), or restore it and its Roles with `helm upgrade`"

// Watches is the state of a process's object cache.
type Watches interface {
	// Lost returns the watched namespaces that are gone or forbidden. The caller owns the result.
	Lost() []string
	// Stopped returns the error of any other watch that has stopped delivering.
	Stopped() error
}

// watchProblems returns the components APIWatches and Namespaces, each only while it is down.
func (c *ComponentChecker) watchProblems(heartbeats []coordination.Lease) (down []api.Component) {
	if c.Watches == nil {
		return nil
	}

	if err := c.Watches.Stopped(); err != nil {
		down = append(down, Down(APIWatches, describe(err)))
	}

	lost := c.Watches.Lost()

	for i := range heartbeats {
		if fresh(&heartbeats[i], c.Now()) {
			lost = append(lost, strings.Fields(heartbeats[i].Annotations[annotationLost])...)
		}
	}

	if len(lost) > 0 {
		slices.Sort(lost)
		down = append(down, Down(Namespaces, strings.Join(slices.Compact(lost), ", ")))
	}

	return down
}
