package app

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/pflag"
	"go.temporal.io/sdk/activity"
	sdkworker "go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"example.com/fairlead/activities/events"
	"example.com/fairlead/activities/notify"
	addons "example.com/fairlead/api/addons/v1alpha1"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/status/timeline"
	"example.com/fairlead/starter"
	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/worker"
	notifyworkflow "example.com/fairlead/workflows/notify"
)

// notifySettings configure the starter's notifications.
type notifySettings struct {
	receivers  []string
	consoleURL string
}

func (s *notifySettings) addFlags(f *pflag.FlagSet) {
	f.StringSliceVar(&s.receivers, "notify", nil, "comma-separated `Secrets` in the system namespace, each with the URL of a webhook or Slack channel to notify")
	f.StringVar(&s.consoleURL, "console-url", "", "`URL` at which people open the console, for links in notifications (default: the API's local address)")
}

func (s *notifySettings) check() error {
	for _, name := range s.receivers {
		if len(validation.IsDNS1123Subdomain(name)) > 0 { // the error omits name, which may be a secret webhook URL
			return errors.New("--notify takes the names of Secrets; put the URL in a Secret's key url")
		}
	}
	return checkHTTPURL("console-url", s.consoleURL)
}

func checkHTTPURL(flag, value string) error {
	if u, err := url.Parse(value); value != "" && (err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https") {
		return fmt.Errorf("--%s %q must be an http:// or https:// URL", flag, value)
	}
	return nil
}

func (r *runner) timelineStore() *timeline.Store {
	return &timeline.Store{Client: r.live, Namespace: r.addons.system, Name: r.manager.scopedName("fairlead-activity")}
}

// addTimeline sets up the recording of the activity timeline, which lists what happened to add-ons and proxies.
// Only the elected starter records it.
func (r *runner) addTimeline() error {
	recorder := &timeline.Recorder{Store: r.timelineStore(), Now: time.Now, Log: r.log}
	runnables := []manager.RunnableFunc{func(ctx context.Context) error {
		recorder.Run(ctx)
		return nil
	}}
	if r.manager.managesProxies() {
		runnables = append(runnables, r.subscribeRecorder(recorder, &crawl.Proxy{}, &crawl.ProxyList{}), r.subscribeRecorder(recorder, &crawl.ProxyPool{}, &crawl.ProxyPoolList{}))
	}
	if r.manager.managesAddons() {
		runnables = append(runnables, r.subscribeRecorder(recorder, &addons.Addon{}, &addons.AddonList{}), r.subscribeRecorder(recorder, &addons.GitSync{}, &addons.GitSyncList{}))
	}
	for _, runnable := range runnables {
		if err := r.mgr.Add(runnable); err != nil {
			return fmt.Errorf("add the activity timeline: %w", err)
		}
	}
	return nil
}

// subscribeRecorder returns a runnable that subscribes the recorder to a kind's informer, retrying until the
// kind can be listed. It logs no errors, because the kind's controller reports them.
func (r *runner) subscribeRecorder(recorder *timeline.Recorder, kind client.Object, list client.ObjectList) manager.RunnableFunc {
	return func(ctx context.Context) error {
		_ = wait.PollUntilContextCancel(ctx, crdPollInterval, true, func(ctx context.Context) (bool, error) { // fails only at shutdown
			err := r.checkListable(ctx, list)
			if err == nil {
				var informer cache.Informer
				if informer, err = r.mgr.GetCache().GetInformer(ctx, kind, cache.BlockUntilSynced(false)); err == nil {
					_, err = informer.AddEventHandler(recorder)
				}
			}
			return err == nil, nil
		})
		return nil
	}
}

// addMonitor sets up the monitor that detects alerts and starts their notifications. Only the elected starter runs
// it.
func (r *runner) addMonitor(signaller *starter.Signaller, s notifySettings) error {
	neverNotifies := len(s.receivers) == 0 && r.stateDir == "" && r.store == nil
	if err := s.check(); err != nil || neverNotifies {
		return err
	}
	m := &notify.Monitor{
		Objects:       r.observedObjects(),
		State:         client.ObjectKey{Namespace: r.addons.system, Name: r.manager.electionID() + "-alerts"},
		ListReceivers: r.receiversWith(s.receivers).Names, ConsoleURL: r.consoleURL(), TemporalUI: r.temporalUI(),
		Cluster: r.console.ClusterName, Start: signaller.Notify, Now: time.Now, Log: r.log,
	}

	return r.mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
		m.Run(ctx)
		return nil
	}))
}

func (r *runner) sender() *notify.Sender {
	return &notify.Sender{
		Secrets: r.live, Namespace: r.addons.system, Temporal: r.temporal, Record: r.timelineStore().Append, Now: time.Now, Log: r.log,
		Cluster: r.console.ClusterName, Stored: r.receivers(),
		Removable: func(name string) bool { return r.stateDir != "" && !slices.Contains(r.notify.receivers, name) },
	}
}

// notificationQueue returns the task queue that delivers notifications. It is separate from the other queues, so
// that a slow webhook cannot use up the activity slots that reconciles need.
func (r *runner) notificationQueue() worker.Queue {
	sender := r.sender()
	return worker.Queue{Name: wire.QueueNotifications, Register: func(registry sdkworker.Registry, _ *events.Recorder) {
		registry.RegisterWorkflowWithOptions(notifyworkflow.Workflow, workflow.RegisterOptions{Name: wire.WorkflowNotify})
		registry.RegisterActivityWithOptions(sender.Deliver, activity.RegisterOptions{Name: wire.ActivityDeliver})
	}}
}
