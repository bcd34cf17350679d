package pool

import (
	"fmt"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// unmarkedRotation returns the reason and message of ConditionExitsRotate, or "" if that condition does not apply.
func (s *snapshot) unmarkedRotation() (reason, message string) {
	rotating := s.count(func(p *crawl.Proxy) bool {
		c := p.Status.Condition(crawl.ConditionHealthy)

		return ready(p) && c != nil && c.Reason == wire.ReasonExitRotates
	})

	switch working := s.count(ready); {
	case rotating == 0 || s.pool.Spec.Template.Spec.Rotating:
		return "", ""
	case rotating < working:
		return crawl.ReasonSomeExitsRotate, fmt.Sprintf("the exit address of %d of %d proxies changes with each connection; "+
			"`fairlead status` names them. Import those into a pool of their own, with --rotating", rotating, working)
	}

	return crawl.ReasonAllExitsRotate, "the exit address changes with each connection, but the pool is not marked as rotating; " +
		"import the list again with --rotating"
}
