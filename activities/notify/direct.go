package notify

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/status/attention"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

const giveUpAfter = 24 * time.Hour

// Installation is what the API knows about itself and the other components.
type Installation interface {
	// Findings judges the components, sites, byte limits and certificates. reporter is false if another replica notifies
	// about them.
	Findings(ctx context.Context) (seen attention.Observation, reporter bool)
}

// Direct notifies about components, sites, byte limits and certificates. It runs in the API and posts to the receivers itself,
// so it needs neither Temporal nor another component. Undelivered notifications are stored with the active alerts.
type Direct struct {
	// Live is an uncached client, and State names the ConfigMap.
	Live         client.Client
	State        client.ObjectKey
	Settings     func(context.Context) (receivers []string, consoleURL string, err error)
	Installation Installation
	Sender       *Sender

	monitor Monitor
}

// undelivered is a notification that Direct has yet to deliver.
type undelivered struct {
	wire.Delivery
	// RetryAt is set after a failed attempt.
	RetryAt time.Time `json:"retryAt,omitzero"`
}

// Run checks periodically until ctx is canceled.
func (d *Direct) Run(ctx context.Context) { poll(ctx, d.Sender.Log, d.Check) }

// Check queues a notification for each alert that changed, and makes the delivery attempts that are due.
func (d *Direct) Check(ctx context.Context) error {
	// Observe even without receivers, because the API dates a finding when it first observes it.
	seen, reporter := d.Installation.Findings(ctx)
	receivers, consoleURL, err := d.Settings(ctx)
	if err != nil || len(receivers) == 0 {
		return err
	}
	m := &d.monitor
	if !reporter {
		*m = Monitor{} // the other replica changes the stored state, so load it again after a failover
		return nil
	}
	m.Live, m.State, m.Receivers, m.ConsoleURL, m.Now = d.Live, d.State, receivers, consoleURL, d.Sender.Now
	m.Cluster = d.Sender.Cluster
	m.Log = d.Sender.Log
	m.Start = func(_ context.Context, delivery wire.Delivery) error {
		m.state.Outbox = append(m.state.Outbox, undelivered{Delivery: delivery})
		return nil
	}
	// If only saving fails, deliver anyway: the save below tries again.
	if err := m.apply(ctx, seen); m.state == nil {
		return err
	}
	m.state.Outbox = d.deliver(ctx, m.state.Outbox, receivers)
	return m.save(ctx)
}

// deliver returns the notifications that remain. Those for a receiver that was removed are dropped.
func (d *Direct) deliver(ctx context.Context, outbox []undelivered, receivers []string) []undelivered {
	queues := make([][]undelivered, len(receivers))
	var attempts sync.WaitGroup
	for i, name := range receivers {
		queue := slices.DeleteFunc(slices.Clone(outbox), func(u undelivered) bool { return u.Receiver != name })
		attempts.Go(func() { queues[i] = d.deliverInOrder(ctx, name, queue) })
	}
	attempts.Wait()
	return slices.Concat(queues...)
}

func (d *Direct) deliverInOrder(ctx context.Context, name string, queue []undelivered) []undelivered {
	s := d.Sender
	// Leave time to save the result.
	ctx, cancel := context.WithTimeout(ctx, checkTimeout/2)
	defer cancel()
	for len(queue) > 0 && !s.Now().Before(queue[0].RetryAt) && ctx.Err() == nil {
		count, err := d.attempt(ctx, name, queue)
		age := s.Now().Sub(queue[0].Notification.Time)
		if err != nil && !errors.Is(err, outcome.ErrPermanent) && age < giveUpAfter {
			delay := min(age/2, 5*time.Minute)
			if later, ok := errors.AsType[*outcome.NotYet](err); ok {
				delay = later.After
			}
			queue[0].RetryAt = s.Now().Add(delay)
			break
		}
		queue = queue[count:]
	}
	return queue
}

// attempt sends the start of the queue in one request, and returns how many notifications that covered.
func (d *Direct) attempt(ctx context.Context, name string, queue []undelivered) (int, error) {
	s, count := d.Sender, 0
	r, err := s.receiver(ctx, name)
	var wanted []wire.Notification
	for _, u := range queue {
		if count > 0 && (r.format != formatSlack || !fitsSlack(wanted, u.Notification)) {
			break
		}
		count++
		if err != nil || r.wants(u.Notification) {
			wanted = append(wanted, u.Notification)
		}
	}
	if err == nil && len(wanted) > 0 {
		err = s.send(ctx, name, r, wanted...)
	}

	if belongsInTimeline(err, queue[0].RetryAt.IsZero()) {
		s.record(ctx, name, err, wanted...)
	}
	return count, err
}

// Test sends a notification to each receiver, whatever types it lists, and makes only one attempt.
func (s *Sender) Test(ctx context.Context, receivers []string, consoleURL, who string) []api.NotificationTest {
	n := wire.Notification{
		ID: rand.Text(), Type: testType, Time: s.Now().UTC().Truncate(time.Second), Kind: attention.KindComponent, Name: "api",
		Message: "requested by " + who, URL: strings.TrimRight(consoleURL, "/") + "/", Cluster: s.Cluster,
	}
	results := make([]api.NotificationTest, len(receivers))
	var attempts sync.WaitGroup
	for i, name := range receivers {
		attempts.Go(func() {
			r, err := s.receiver(ctx, name)
			if err == nil {
				err = post(ctx, r, s.Now(), n)
			}
			results[i] = api.NotificationTest{Receiver: name, Delivered: err == nil, Message: r.warning()}
			if err != nil {
				results[i].Message = err.Error()
			}
			s.record(ctx, name, err, n)
		})
	}
	attempts.Wait()
	return results
}
