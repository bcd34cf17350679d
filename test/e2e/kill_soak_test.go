//go:build soak

package e2e

import (
	"slices"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// killDuringCreation creates the Proxy "victim", and kills and restarts the stack while its instance is being
// created.
func (s *stack) killDuringCreation() {
	w := s.watchProxies()
	s.createObject(victim)
	await(s.t, w, "an attempt to create the instance", func(p *crawl.Proxy) bool {
		return slices.ContainsFunc(p.Status.Instances, func(r crawl.InstanceRecord) bool { return r.AttemptUntil != nil })
	})
	s.killAndRecover()
}
