package slots

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"slices"
	"time"

	"example.com/fairlead/internal/pkg/traffic"
)

const (
	trafficEvery = 2 * time.Second
	// batchSamples keeps a batch below the API's limit of 2 MiB.
	batchSamples = 1500
	// lastBatchTimeout limits how long a shutdown waits for the remaining statistics to be sent.
	lastBatchTimeout = 2 * time.Second
)

type batch struct {
	id      string
	samples []traffic.Sample
}

// sendTraffic periodically sends the statistics from Options.Traffic to the API, until the broker stops. During an
// API outage it retries the same batches, while further traffic accumulates in Options.Traffic.
func (b *Broker) sendTraffic() {
	var unsent []batch
	for sleep(b.ctx, trafficEvery) {
		if len(unsent) == 0 {
			unsent = b.takeBatches()
		}
		unsent = b.sendBatches(b.ctx, unsent)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(b.ctx), lastBatchTimeout)
	defer cancel()
	b.sendBatches(ctx, append(unsent, b.takeBatches()...))
}

func (b *Broker) takeBatches() (batches []batch) {
	for samples := range slices.Chunk(b.options.Traffic.Take(), batchSamples) {
		batches = append(batches, batch{rand.Text(), samples})
	}
	return batches
}

// sendBatches sends the batches in order, and returns those that must be retried.
func (b *Broker) sendBatches(ctx context.Context, batches []batch) []batch {
	for i, next := range batches {
		token := b.anyToken()
		if token == "" {
			return batches[i:]
		}
		_, err := send[struct{}](ctx, b.api, http.MethodPut, token, traffic.PathBatch+next.id, traffic.Batch{Now: time.Now().UnixNano(), Samples: next.samples})
		if refusal, ok := errors.AsType[*Refusal](err); ok && refusal.Status == http.StatusBadRequest {
			b.options.Log.WarnContext(ctx, "the API rejected traffic statistics", "error", err)
		} else if err != nil {
			b.options.Log.DebugContext(ctx, "cannot send traffic statistics; retrying", "error", err)
			return batches[i:]
		}
	}
	return nil
}

// anyToken returns the API token of any client that recently used the gateway, or "" if there is none. The gateway
// has no token of its own.
func (b *Broker) anyToken() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	for token := range b.accounts {
		return token
	}
	return ""
}
