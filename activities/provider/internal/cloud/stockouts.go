package cloud

import (
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/cache"

	"example.com/fairlead/activities/provider"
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
	messages *cache.Expiring
}

// NewStockouts returns a cache whose entries expire after cooldown.
func NewStockouts(cooldown time.Duration) *Stockouts {
	return &Stockouts{cooldown, cache.NewExpiring()}
}

// Record starts the cooldown. message is the cloud's explanation.
func (s *Stockouts) Record(c Capacity, message string) { s.messages.Set(c, message, s.cooldown) }

// Forget ends the cooldown early.
func (s *Stockouts) Forget(c Capacity) { s.messages.Delete(c) }

// Check returns provider.ErrQuotaExceeded during the cooldown, and nil otherwise.
func (s *Stockouts) Check(c Capacity) error {
	if message, ok := s.messages.Get(c); ok {
		return fmt.Errorf("%s: %w", message, provider.ErrQuotaExceeded)
	}
	return nil
}
