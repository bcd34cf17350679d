package slots

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/traffic"
)

const (
	trafficEvery = 2 * time.Second
	// batchSamples keeps a batch below the API's limit of 2 MiB.
	batchSamples = 1500
	// lastBatchTimeout limits how long a shutdown waits for the remaining statistics to be sent.
	lastBatchTimeout = 2 * time.Second
)

// batch holds samples, refusals or failed requests of one token. The API accepts samples only from a client that leased their proxies.
type batch struct {
	id, token string
	samples   []traffic.Sample
	refusals  []traffic.Refused
	failures  []traffic.FailedRequest
}

// Token returns the API token that s was leased with, for traffic.Event.Token.
func (s *Slot) Token() string { return s.account.token }

// CountRefusal adds a refused request with the given selection to the statistics. Unless r.Token is known to be valid,
// it drops everything that the client could choose, so that a stranger can neither fill the statistics nor have the
// gateway send wrong tokens to the API.
func (b *Broker) CountRefusal(r traffic.Refused, s *Selection) {
	if !b.knows(r.Token) {
		b.options.Traffic.Refuse(traffic.Refused{Status: r.Status, Reason: r.Reason, Wait: r.Wait}, "")
		return
	}
	r.Terms = &s.Terms
	b.options.Traffic.Refuse(r, s.key)
}

// RecordFailure adds a failed request to the statistics, if f.Token is known to be valid.
func (b *Broker) RecordFailure(f *traffic.FailedRequest) {
	if b.knows(f.Token) {
		b.options.Traffic.Fail(f)
	}
}

func (b *Broker) knows(token string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.accounts[token] != nil
}

// anyToken returns a token that is known to be valid, or "".
func (b *Broker) anyToken() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	for token := range b.accounts {
		return token
	}
	return ""
}

// sendTraffic periodically sends the statistics from Options.Traffic to the API, until the broker stops. During an
// API outage it retries the same batches, while further traffic accumulates in Options.Traffic.
func (b *Broker) sendTraffic() {
	var unsent []batch
	for sleep(b.ctx, trafficEvery) {
		if b.isDown() {
			continue
		}
		if len(unsent) == 0 {
			unsent = takeBatches(b.options.Traffic, b.anyToken())
		}
		unsent = b.sendBatches(b.ctx, unsent)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(b.ctx), lastBatchTimeout)
	defer cancel()
	b.sendBatches(ctx, append(unsent, takeBatches(b.options.Traffic, b.anyToken())...))
}

func (b *Broker) isDown() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.link.down
}

// takeBatches empties the meter. Refusals without a valid token of their own are sent with anyToken.
func takeBatches(meter *traffic.Meter, anyToken string) (batches []batch) {
	byToken := map[string][]traffic.Sample{}
	for _, sample := range meter.Take() {
		byToken[sample.Token] = append(byToken[sample.Token], sample)
	}
	for token, all := range byToken {
		for samples := range slices.Chunk(all, batchSamples) {
			batches = append(batches, batch{id: rand.Text(), token: token, samples: samples})
		}
	}
	for token, all := range meter.TakeRefusals(anyToken) {
		for refusals := range slices.Chunk(all, traffic.BatchRefusals) {
			batches = append(batches, batch{id: rand.Text(), token: token, refusals: refusals})
		}
	}
	for token, all := range meter.TakeFailures() {
		for failures := range slices.Chunk(all, traffic.BatchRefusals) {
			batches = append(batches, batch{id: rand.Text(), token: token, failures: failures})
		}
	}
	return batches
}

// sendBatches sends the batches in order, and returns those that must be retried.
func (b *Broker) sendBatches(ctx context.Context, batches []batch) []batch {
	for i, next := range batches {
		body := traffic.Batch{Now: b.clock.Now().UnixNano(), Samples: next.samples, Refusals: next.refusals, Failures: next.failures, Wire: true}
		_, err := send[struct{}](ctx, b.api, http.MethodPut, next.token, traffic.PathBatch+next.id, body)
		if refusal, ok := errors.AsType[*Refusal](err); ok && refusal.Final {
			b.options.Log.WarnContext(ctx, "the API rejected traffic statistics", "error", err)
		} else if err != nil {
			b.options.Log.DebugContext(ctx, "cannot send traffic statistics; retrying", "error", err)
			return batches[i:]
		}
	}
	return nil
}
