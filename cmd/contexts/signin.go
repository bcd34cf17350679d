package contexts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/client-go/transport"
)

// signInTimeout is how long one run of a credential plugin may take. It allows for a sign-in in a browser.
const signInTimeout = time.Minute

// quietTimeout is how long a prompt waits for the plugins that try without the terminal. One that needs the terminal
// prints its own prompt and fails, within the time that it takes to start.
const quietTimeout = 3 * time.Second

// interruptDelay follows a plugin's failure. Ctrl-C may end the plugin just before it cancels the command, and the next
// plugin would then be left reading the shell's input.
const interruptDelay = 100 * time.Millisecond

// ErrTerminalBusy marks the failures caused by a credential plugin that has timed out at the terminal. client-go cannot
// stop a plugin, which would then take the answer to any later prompt.
var ErrTerminalBusy = errors.New("a credential plugin that timed out may still read the terminal")

// signIns gets the credentials of several contexts of a kubeconfig. client-go caches them for the later requests.
type signIns struct {
	atTerminal bool
	// fetch is fetchCredentials, except in tests.
	fetch func(*rest.Config) error
	// byUser also shares a failure, which client-go does not cache.
	byUser map[credentialSource]func() (*clientcmdapi.ExecConfig, error)
	// trying counts the plugins that have yet to finish their attempt without the terminal.
	trying sync.WaitGroup
	// terminal has one value while no plugin has its turn: nil, or the reason why none can have one.
	terminal chan error
}

// credentialSource identifies an entry of client-go's caches. It is zero for static credentials.
type credentialSource struct {
	plugin   *transport.GetCertHolder
	provider string
}

func newSignIns(atTerminal bool) *signIns {
	s := &signIns{
		atTerminal: atTerminal,
		fetch:      fetchCredentials,
		byUser:     map[credentialSource]func() (*clientcmdapi.ExecConfig, error){},
		terminal:   make(chan error, 1),
	}
	s.terminal <- nil

	return s
}

// prepare sets c.signIn, unless the context has static credentials. It runs no plugin, and is not safe for concurrent use.
func (s *signIns) prepare(ctx context.Context, c *Cluster) error {
	config, err := c.Kube.ClientConfig()
	if err != nil {
		return err
	}

	// ClientConfig writes each cluster's settings into the plugin's configuration, which the contexts of a user share.
	config.ExecProvider = config.ExecProvider.DeepCopy()
	c.Kube = fixedConfig{loader: c.Kube, config: config}

	source, name, err := sourceOf(config)
	if err != nil || source == (credentialSource{}) {
		return err
	}

	if s.byUser[source] == nil {
		if s.modeOf(config) == clientcmdapi.IfAvailableExecInteractiveMode {
			s.trying.Add(1)
		}

		s.byUser[source] = sync.OnceValues(func() (*clientcmdapi.ExecConfig, error) { return s.run(ctx, *config, c.Warn) })
	}

	c.signIn = func() (err error) {
		// client-go finds the cached credentials only with the very settings that have fetched them.
		config.ExecProvider, err = s.byUser[source]()
		if err != nil {
			return fmt.Errorf("sign in with the credential plugin %s: %w", name, err)
		}

		return nil
	}

	return nil
}

// sourceOf returns the source of config's credentials, and its name. It replaces an auth-provider with a shared one.
func sourceOf(config *rest.Config) (source credentialSource, name string, err error) {
	switch provider := config.AuthProvider; {
	case config.ExecProvider != nil:
		settings, err := config.TransportConfig()
		if err != nil {
			return source, "", err
		}

		return credentialSource{plugin: settings.TLS.GetCertHolder}, config.ExecProvider.Command, nil
	case provider != nil:
		return credentialSource{provider: fmt.Sprint(provider.Config)}, provider.Name, shareAuthProvider(config)
	}

	return source, "", nil
}

// modeOf returns the use that config's plugin can make of the terminal.
func (s *signIns) modeOf(config *rest.Config) clientcmdapi.ExecInteractiveMode {
	if config.ExecProvider == nil || !s.atTerminal {
		return clientcmdapi.NeverExecInteractiveMode
	}

	return config.ExecProvider.InteractiveMode
}

// run signs in, and returns the plugin's settings with which that has succeeded.
func (s *signIns) run(ctx context.Context, config rest.Config, warn func(...any)) (*clientcmdapi.ExecConfig, error) {
	plugin := config.ExecProvider

	switch s.modeOf(&config) {
	case clientcmdapi.NeverExecInteractiveMode:
		return plugin, s.attempt(ctx, config)
	case clientcmdapi.IfAvailableExecInteractiveMode:
		// Most plugins that may use the terminal never do, so they need not wait for it.
		silent := config
		silent.ExecProvider = plugin.DeepCopy()
		silent.ExecProvider.StdinUnavailable = true

		err := s.attempt(ctx, silent)
		s.trying.Done()

		// After a timeout, the plugin still runs.
		if err == nil || errors.Is(err, errNoResponse) {
			return silent.ExecProvider, err
		}
	}

	return plugin, s.takeTurn(ctx, config, warn)
}

// takeTurn waits for the terminal, and then runs the plugin with it.
func (s *signIns) takeTurn(ctx context.Context, config rest.Config, warn func(...any)) error {
	// Otherwise the user would answer the prompt of a plugin that has already failed.
	_, _ = within(ctx, quietTimeout, func(context.Context) (struct{}, error) {
		s.trying.Wait()

		return struct{}{}, nil
	})

	busy := <-s.terminal
	defer func() { s.terminal <- busy }()

	if err := cmp.Or(context.Cause(ctx), busy); err != nil {
		return err
	}

	warn("signing in with", config.ExecProvider.Command)

	err := s.attempt(ctx, config)
	if errors.Is(err, errNoResponse) {
		busy = fmt.Errorf("not started, because %w", ErrTerminalBusy)

		return fmt.Errorf("%w; %w", err, ErrTerminalBusy)
	}

	return err
}

func (s *signIns) attempt(ctx context.Context, config rest.Config) error {
	_, err := within(ctx, signInTimeout, func(ctx context.Context) (struct{}, error) {
		err := s.fetch(&config)
		if err != nil {
			select {
			case <-ctx.Done():
			case <-time.After(interruptDelay):
			}
		}

		return struct{}{}, err
	})

	return err
}

// fetchCredentials has client-go authenticate a request that never leaves the process.
func fetchCredentials(config *rest.Config) error {
	authenticating, err := rest.HTTPWrappersForConfig(config, noNetwork{})
	if err != nil {
		return err
	}

	_, err = authenticating.RoundTrip(&http.Request{Header: http.Header{}, URL: &url.URL{}}) //nolint:bodyclose // it has none

	return err
}

// noNetwork answers every request with success.
type noNetwork struct{}

func (noNetwork) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

// loader lets a struct embed the interface, and still override its method of the same name.
type loader = clientcmd.ClientConfig

// fixedConfig is a context whose settings are already resolved.
type fixedConfig struct {
	loader

	config *rest.Config
}

func (f fixedConfig) ClientConfig() (*rest.Config, error) { return new(*f.config), nil }
