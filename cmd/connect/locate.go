package connect

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strconv"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/gateway"
	"example.com/fairlead/internal/proxies/hostname"
)

var errNoCA = errors.New("the gateway has no CA to intercept HTTPS with; pass --opaque, or set the chart value gateway.intercept.caSecret " +
	"(without the chart, the gateway's --gateway-ca-cert)")

// findGateway returns the gateway of --gateway, or else asks the API. The first needs no access to the API. The error
// names everything that is known to be missing.
func (o *options) findGateway(ctx context.Context) (*remote, error) {
	config, configErr := o.tlsConfig()
	token, tokenErr := readToken(o.TokenFile)

	server := "the gateway"
	if o.gateway == "" {
		server = "the API"
	}

	given, err := o.checkURL(server, cmp.Or(o.gateway, o.URL))
	if err := errors.Join(configErr, tokenErr, err); err != nil {
		return nil, err
	}

	g := &remote{url: given, tls: config, user: o.user(), token: token, asked: o.gateway == ""}
	if !g.asked {
		return g, nil
	}

	found, err := o.askAPI(ctx, config, token)
	if err != nil {
		return nil, err
	}

	// If the gateway is reachable, it reports a missing CA itself.
	if err := o.locate(ctx, g, given, found.URL); err != nil && found.Opaque && !o.opaque {
		return nil, errors.Join(err, errNoCA)
	} else if err != nil {
		return nil, err
	}

	g.reachesLoopback = found.ReachesLoopback && hostname.IsLoopback(g.url.Hostname())
	g.reachesPrivate = found.ReachesPrivate

	return g, nil
}

func (o *options) askAPI(ctx context.Context, config *tls.Config, token string) (client.Gateway, error) {
	api, err := client.New(client.Options{URL: o.URL, Token: token, HTTPClient: httpClient(config), Patience: -1})
	if err != nil {
		return client.Gateway{}, err
	}

	found, err := api.Gateway(ctx, o.pool)
	if err != nil {
		return client.Gateway{}, fmt.Errorf("ask the API for the gateway: %w", explainTLS(err))
	}

	return found, nil
}

// locate points g at the address where this machine reaches the gateway that the API has named.
func (o *options) locate(ctx context.Context, g *remote, api *url.URL, named string) error {
	u, err := url.Parse(named)
	if err != nil || named == "" {
		return errors.New("the API does not know the gateway's address; pass --gateway")
	}

	service, namespace := hostname.Service(u.Hostname())
	forward := fmt.Sprintf("kubectl -n %s port-forward service/%s", namespace, service)

	switch local := hostname.IsLoopback(api.Hostname()); {
	case hostname.IsLoopback(u.Hostname()) && !local:
		// On this machine, that address belongs to another program.
		return fmt.Errorf("the gateway listens only at %s on its own machine; start the server with --gateway-address, or pass --gateway", u.Host)
	case service != "" && local:
		return g.usePortForward(ctx, api, u, forward)
	case service != "" && !isService(api):
		// Even in a pod, the name may be that of another cluster's gateway.
		then := "pass --gateway http://127.0.0.1:" + u.Port()
		if u.Scheme == "https" { // only the API knows the name in the certificate
			then = "point --api-url at a port forward of the API"
		}

		return fmt.Errorf("the gateway is reachable only inside its cluster; in a pod there, pass --gateway %s; elsewhere, run `%s %s` and %s, "+
			"or expose the gateway and set the chart value gateway.url", u, forward, u.Port(), then)
	}

	g.url, err = o.checkURL("the gateway", named)

	return err
}

// usePortForward expects the gateway at the port after the API's, so that the forwards of two installations are not
// confused.
func (g *remote) usePortForward(ctx context.Context, api, service *url.URL, command string) error {
	port, _ := strconv.Atoi(api.Port())
	g.url = &url.URL{Scheme: service.Scheme, Host: net.JoinHostPort(api.Hostname(), strconv.Itoa(port+1))}
	g.tls.ServerName = service.Hostname()

	// Any program may listen there, so it gets the token only after it has refused an empty one as a gateway does.
	anonymous := remote{url: g.url, tls: g.tls, user: "any"}
	if _, err := anonymous.get(ctx, gateway.PathCA, gateway.ContentTypeCA, ""); err != nil && !errors.Is(err, errRefused) {
		return fmt.Errorf("the gateway needs a port forward too, `%s %s:%s`: %w", command, g.url.Port(), service.Port(), err)
	}

	return nil
}

// checkURL parses the URL of a server that will get the token. Its errors omit the login of a pasted proxy URL.
func (o *options) checkURL(server, text string) (*url.URL, error) {
	u, err := url.Parse(text)

	switch {
	case err != nil || u.Hostname() == "" || u.User != nil || u.Scheme != "http" && u.Scheme != "https":
		return nil, fmt.Errorf("the URL of %s must be https://HOST[:PORT] or http://HOST[:PORT], without a login", server)
	case u.Scheme == "http" && !o.AllowPlaintext && !hostname.IsLoopback(u.Hostname()) && !staysInCluster(u):
		return nil, fmt.Errorf("%s at %s has no TLS, so the token would travel unencrypted; enable TLS, or pass --allow-plaintext on a trusted network", server, u)
	}

	return u, nil
}

// staysInCluster reports whether this is a pod, and u names a Service.
func staysInCluster(u *url.URL) bool {
	return os.Getenv("KUBERNETES_SERVICE_HOST") != "" && isService(u)
}

func isService(u *url.URL) bool {
	name, _ := hostname.Service(u.Hostname())

	return name != ""
}
