package contexts

import (
	"context"
	"errors"
	"net"
	"net/http"

	"golang.org/x/sync/errgroup"

	"example.com/fairlead/temporal/webui"
)

// Ports are the local ports that ServeConsole prefers.
type Ports struct{ Console, TemporalUI, Temporal string }

// UsualPorts returns the ports of the links that Fairlead prints.
func UsualPorts() Ports {
	return Ports{Console: apiPort, TemporalUI: temporalUIPort, Temporal: temporalPort}
}

// Links say how to reach an installation while ServeConsole runs.
type Links struct {
	// SignIn opens the console, and signs one browser in.
	SignIn string
	// TemporalUI is empty if no UI is forwarded or known, and TemporalAddress if Temporal is not forwarded.
	TemporalUI, TemporalAddress, TemporalNamespace string
}

// ServeConsole forwards the console of a kubeconfig's context, and the chart's Temporal if the release has it, to 127.0.0.1.
// It calls ready once it listens, and runs until ctx ends. It may call warn from several goroutines.
func (c *Context) ServeConsole(ctx context.Context, preferred Ports, warn func(...any), ready func(Links)) error {
	in, err := connectToChart(ctx, c.Kube, warn)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	l := &listeners{warn: warn}
	l.running, ctx = errgroup.WithContext(ctx)

	links, err := in.listen(ctx, l, preferred)
	if err != nil {
		cancel()

		return errors.Join(err, l.running.Wait())
	}

	ready(links)

	return l.running.Wait()
}

// listen starts the forwards that the release and the token allow.
func (in installation) listen(ctx context.Context, l *listeners, preferred Ports) (Links, error) {
	proxy := newConsoleProxy(in.api.HTTPClient.Transport, in.api.Token)

	// A page on another port of 127.0.0.1 can make the browser send the handle.
	console, err := l.start(ctx, "the console", preferred.Console, serveHTTP(http.NewCrossOriginProtection().Handler(proxy)))
	if err != nil {
		return Links{}, err
	}

	links := Links{SignIn: "http://" + console + proxy.signInPath, TemporalNamespace: variable(in.pod, "TEMPORAL_NAMESPACE")}

	if !in.hasOwnTemporal() {
		links.TemporalUI = argument(in.pod, "--temporal-ui-url=")

		return links, nil
	}

	if in.readOnly {
		l.warn("warning: Temporal and its UI are not forwarded with the read token, because both can approve a plan")

		return links, nil
	}

	currentUI, err := webui.New(newBrowserProxy(in.transport(componentTemporal, temporalUIPort)))
	if err != nil {
		return Links{}, err
	}

	ui, err := l.start(ctx, "the Temporal UI", preferred.TemporalUI, serveHTTP(currentUI))
	if err != nil {
		return Links{}, err
	}

	links.TemporalUI = "http://" + ui
	links.TemporalAddress, err = l.start(ctx, "Temporal", preferred.Temporal, l.serveTCP(ctx, func() (net.Conn, error) {
		return in.dial(ctx, componentTemporal, temporalPort)
	}))

	return links, err
}

// hasOwnTemporal reports whether the release uses the chart's Temporal. It compares names instead of looking for a pod,
// which may be missing just now.
func (in installation) hasOwnTemporal() bool {
	return variable(in.pod, "TEMPORAL_ADDRESS") == in.nameOf(componentTemporal)+"."+in.namespace+".svc:"+temporalPort
}
