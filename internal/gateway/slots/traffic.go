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

// batch holds samples of one token. The API accepts them only from a client that leased their proxies.
type batch struct {
	id, token string
	samples   []traffic.Sample
}

// Token returns the API token that s was leased with, for traffic.Event.Token.
func (s *Slot) Token() string { return s.account.token }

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
	byToken := map[string][]traffic.Sample{}
	for _, sample := range b.options.Traffic.Take() {
		byToken[sample.Token] = append(byToken[sample.Token], sample)
	}
	for token, all := range byToken {
		for samples := range slices.Chunk(all, batchSamples) {
			batches = append(batches, batch{rand.Text(), token, samples})
		}
	}
	return batches
}

// sendBatches sends the batches in order, and returns those that must be retried.
func (b *Broker) sendBatches(ctx context.Context, batches []batch) []batch {
	for i, next := range batches {
		_, err := send[struct{}](ctx, b.api, http.MethodPut, next.token, traffic.PathBatch+next.id, traffic.Batch{Now: time.Now().UnixNano(), Samples: next.samples})
		if refusal, ok := errors.AsType[*Refusal](err); ok && refusal.Final {
			b.options.Log.WarnContext(ctx, "the API rejected traffic statistics", "error", err)
		} else if err != nil {
			b.options.Log.DebugContext(ctx, "cannot send traffic statistics; retrying", "error", err)
			return batches[i:]
		}
	}
	return nil
}
