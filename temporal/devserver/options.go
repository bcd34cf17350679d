package main

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
)

const (
	defaultNamespace = "default"
	// uiPortOffset is added to the gRPC port to get the default Web UI port, as in `temporal server start-dev`.
	uiPortOffset = 1000
)

// options holds the parsed command line.
type options struct {
	IP               string
	Port             int
	UIIP             string
	UIPort           int
	Headless         bool
	DBFilename       string
	Namespaces       []string
	Retention        time.Duration
	SearchAttributes map[string]enumspb.IndexedValueType
	DynamicConfig    map[string]any
	Pragmas          map[string]string
	LogLevel         slog.Level
	LogJSON          bool
	ReadyFile        string
	TLSFile          string
}

func defaults() options {
	return options{
		IP:               loopback,
		Port:             7233,
		Namespaces:       []string{defaultNamespace},
		Retention:        72 * time.Hour,
		SearchAttributes: map[string]enumspb.IndexedValueType{},
		DynamicConfig:    tuned(),
		Pragmas:          map[string]string{},
		LogLevel:         slog.LevelError,
	}
}

// tuned returns the default dynamic configuration, which --dynamic-config-value overrides.
func tuned() map[string]any {
	values := map[string]any{
		"frontend.enableServerVersionCheck": false, // the check contacts Temporal's public servers
		// The default of 10 list requests per second is meant for a shared cluster.
		"frontend.namespaceRPS.visibility": 1000,
		// Calls to a Schedule block until its namespace's internal worker has started. By default, only ten of these
		// workers start per second.
		"worker.perNamespaceWorkerStartRate": 1000,
	}
	// By default, each shard polls each of these internal queues at most 20 times a second. This server has only
	// one shard, so that limit would delay every task by up to 50 ms.
	for _, queue := range []string{"transfer", "timer", "visibility", "outbound"} {
		values["history."+queue+"ProcessorMaxPollRPS"] = 2000
	}
	return values
}

// complete fills in the defaults that depend on other flags, and validates the options.
func (o options) complete() (options, error) {
	if o.IP == "localhost" {
		o.IP = loopback // an SDK that starts this server may pass a host name as --ip
	}
	if o.UIIP == "" {
		o.UIIP = o.IP
	}
	if o.UIPort == 0 {
		o.UIPort = o.Port + uiPortOffset
	}
	if o.DBFilename != "" {
		// With SQLite's default pragmas, the server is three times slower.
		for name, value := range map[string]string{"journal_mode": "WAL", "synchronous": "NORMAL"} {
			if _, given := o.Pragmas[name]; !given {
				o.Pragmas[name] = value
			}
		}
	}
	return o, o.validate()
}

func (o options) validate() error {
	errs := []error{validIP("--ip", o.IP), validPort("--port", o.Port)}
	if !o.Headless {
		errs = append(errs, validIP("--ui-ip", o.UIIP), validPort("--ui-port", o.UIPort))
		if o.UIPort == o.Port && o.UIIP == o.IP {
			errs = append(errs, errors.New("--ui-port must differ from --port"))
		}
	}
	if o.Retention <= 0 {
		errs = append(errs, fmt.Errorf("--retention %s is not positive", o.Retention))
	}
	return errors.Join(errs...)
}

func validIP(flag, ip string) error {
	if net.ParseIP(ip) == nil {
		return fmt.Errorf("%s %q is not an IP address", flag, ip)
	}
	return nil
}

func validPort(flag string, port int) error {
	if port < 1 || port > 65535 {
		return fmt.Errorf("%s %d is not between 1 and 65535", flag, port)
	}
	return nil
}

func (o *options) addNamespace(name string) error {
	if name == "" {
		return errors.New("want a name")
	}
	if !slices.Contains(o.Namespaces, name) {
		o.Namespaces = append(o.Namespaces, name)
	}
	return nil
}

// address returns the address of Temporal's gRPC frontend. Clients dial it, and so does the Web UI's server.
func (o options) address() string {
	return net.JoinHostPort(reachable(o.IP), strconv.Itoa(o.Port))
}

// uiAddress returns the address of the Web UI.
func (o options) uiAddress() string {
	return net.JoinHostPort(reachable(o.UIIP), strconv.Itoa(o.UIPort))
}

// reachable converts a listen address to one that clients can dial.
func reachable(ip string) string {
	if net.ParseIP(ip).IsUnspecified() {
		return loopback
	}
	return ip
}
