// Package ref converts a Proxy to the reference that identifies its workflow.
package ref

import (
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// Of returns the reference that identifies p in workflow inputs and histories.
func Of(p *crawl.Proxy) wire.ProxyRef {
	return wire.ProxyRef{Namespace: p.Namespace, Name: p.Name, UID: string(p.UID)}
}
