package cloud

import (
	"time"

	"k8s.io/apimachinery/pkg/util/cache"
)

// Capacity identifies what a stockout applies to. A stockout means that a zone has run out of a machine type.
type Capacity struct {
	Place, MachineType string
	Spot               bool
}

// Stockouts caches recent stockouts. All Proxies of a provider share it, so that a large pool causes no more failing
// requests than one Proxy. It is safe for concurrent use.
type Stockouts struct {
	cooldown time.Duration
	refusals *cache.Expiring
}

// NewStockouts returns a cache whose entries expire after cooldown.
func NewStockouts(cooldown time.Duration) *Stockouts {
	return &Stockouts{cooldown, cache.NewExpiring()}
}

// Record starts the cooldown. refusal must be a provider.ErrQuotaExceeded.
func (s *Stockouts) Record(c Capacity, refusal error) { s.refusals.Set(c, refusal, s.cooldown) }

// Forget ends the cooldown early.
func (s *Stockouts) Forget(c Capacity) { s.refusals.Delete(c) }

// Check returns the recorded refusal during the cooldown, and nil otherwise.
func (s *Stockouts) Check(c Capacity) error {
	cached, _ := s.refusals.Get(c)
	refusal, _ := cached.(error)
	return refusal
}
