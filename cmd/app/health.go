package app

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.temporal.io/api/workflowservice/v1"
	coordination "k8s.io/api/coordination/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/notify"
	apiclient "example.com/fairlead/api/client"
	"example.com/fairlead/api/server"
	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/status/attention"
)

// The starter publishes its notification settings on its heartbeat. The API reads them there, so that they are
// configured once, and are known while the starter is down.
const (
	annotationReceivers  = "fairlead.rendimiento.ai/receivers"
	annotationConsoleURL = "fairlead.rendimiento.ai/console-url"
)

// heartbeatLeases returns a component's Leases: one for each controller, because proxies and add-ons may be run by
// different processes.
func (r *runner) heartbeatLeases(component string) (keys []client.ObjectKey) {
	name := "fairlead-heartbeat-" + component + "-"
	if r.manager.managesProxies() {
		keys = append(keys, client.ObjectKey{Namespace: r.addons.system, Name: r.manager.scopedName(name + onlyProxies)})
	}

	if r.manager.managesAddons() && component != attention.Prober {
		keys = append(keys, client.ObjectKey{Namespace: r.addons.system, Name: name + onlyAddons})
	}
	return keys
}

// heartbeat returns a function that reports the component as running until ctx is canceled. warning may be nil.
func (r *runner) heartbeat(component string, warning func() string) func(context.Context) error {
	h := &attention.Heartbeat{Client: r.live, Leases: r.heartbeatLeases(component), Identity: r.temporalOptions.Identity, Now: time.Now, Log: r.log}
	h.Seldom = r.alone
	h.Watches = r.watches
	h.Warning = warning

	// Alone, the API checks the same connection. The workers still check it, because no add-on soaks without Temporal.
	if component == attention.Workers || component == attention.Starter && !r.alone {
		h.Temporal = r.checkTemporal
	}

	// `fairlead server` checks its files itself.
	if component == attention.Workers && r.registry != nil && r.stateDir == "" {
		h.Providers = r.registry.Err
	}

	if component == attention.Starter {
		h.Annotations = map[string]string{annotationReceivers: strings.Join(r.notify.receivers, ","), annotationConsoleURL: r.consoleURL()}
	}
	return func(ctx context.Context) error {
		h.Run(ctx)
		return nil
	}
}

func (r *runner) consoleURL() string {
	return cmp.Or(r.notify.consoleURL, r.api.scheme()+"://"+hostname.Reachable(r.api.address))
}

// checkTemporal calls DescribeNamespace, because Temporal Cloud does not allow API keys to call CheckHealth. Temporal
// answers that call even if its disk is full, so the process's own writes count too.
func (r *runner) checkTemporal(ctx context.Context) error {
	_, err := r.temporal.WorkflowService().DescribeNamespace(ctx, &workflowservice.DescribeNamespaceRequest{Namespace: r.temporalOptions.Namespace})

	return cmp.Or(err, r.writes.Err())
}

// components returns the function that reports the state of the installation.
func (r *runner) components() func(context.Context) []apiclient.Component {
	c := &attention.ComponentChecker{Client: r.live, Temporal: r.checkTemporal, GatewayAddress: *r.checkedGateway, Now: time.Now, Started: time.Now(), Leases: map[string][]client.ObjectKey{}}
	c.Watches = r.watches

	for _, component := range []string{attention.Workers, attention.Starter, attention.Prober} {
		c.Leases[component] = r.heartbeatLeases(component)
	}

	local := r.machineHealth
	if local == nil {
		local = r.catalogState
	}

	return func(ctx context.Context) []apiclient.Component { return append(c.Components(ctx), local()...) }
}

func (r *runner) catalogState() []apiclient.Component {
	if r.console.CatalogFile == "" {
		return nil
	}

	if _, err := definition.LoadCatalog(r.console.CatalogFile); err != nil {
		return []apiclient.Component{attention.Down(attention.CatalogFile, err.Error())}
	}

	return []apiclient.Component{{Name: attention.CatalogFile, State: apiclient.ComponentUp}}
}

// readNotifySettings returns the names of all receivers, and the URL for links.
func (r *runner) readNotifySettings(ctx context.Context) (receivers []string, consoleURL string, err error) {
	receivers, consoleURL, err = r.starterSettings(ctx)
	if err == nil {
		receivers, err = r.receiversWith(receivers).Names(ctx)
	}

	return receivers, consoleURL, err
}

// starterSettings returns the starter's --notify and --console-url: its own if it runs in this process, or else those
// that it last published.
func (r *runner) starterSettings(ctx context.Context) (receivers []string, consoleURL string, err error) {
	if r.stateDir != "" {
		return r.notify.receivers, r.consoleURL(), nil
	}

	for _, key := range r.heartbeatLeases(attention.Starter) {
		var l coordination.Lease
		if err := r.live.Get(ctx, key, &l); client.IgnoreNotFound(err) != nil {
			return nil, "", fmt.Errorf("read the starter's notification settings: %w", err)
		}
		receivers = append(receivers, strings.FieldsFunc(l.Annotations[annotationReceivers], func(c rune) bool { return c == ',' })...)
		consoleURL = cmp.Or(consoleURL, l.Annotations[annotationConsoleURL])
	}
	return slices.Compact(slices.Sorted(slices.Values(receivers))), consoleURL, nil
}

// identity returns the cluster's name and the URL of its console. Either is empty if it is not known.
func (r *runner) identity(ctx context.Context) (name, consoleURL string) {
	_, consoleURL, _ = r.starterSettings(ctx)

	return r.console.ClusterName, consoleURL
}

func (r *runner) testNotifications(ctx context.Context, who string) ([]apiclient.NotificationTest, error) {
	receivers, consoleURL, err := r.readNotifySettings(ctx)
	return r.sender().Test(ctx, receivers, consoleURL, who), err
}

// notifyDirectly sends the notifications that cannot depend on Temporal, the starter or a worker.
func (r *runner) notifyDirectly(api *server.API) anyReplica {
	return func(ctx context.Context) error {
		direct := &notify.Direct{
			Live: r.live, State: client.ObjectKey{Namespace: r.addons.system, Name: r.manager.electionID() + "-api-alerts"},
			Settings: r.readNotifySettings, Installation: api, Sender: r.sender(),
		}
		direct.Run(ctx)
		return nil
	}
}
