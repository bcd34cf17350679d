package gateway

import (
	"context"
	"encoding/pem"
	"net/http"
)

// The gateway itself serves the CA that clients with the option intercept must trust.
const (
	PathCA        = "/ca.crt"
	ContentTypeCA = "application/x-pem-file"
)

// asksFor reports whether the request is for a path of the gateway itself.
func (p *peer) asksFor(path string) bool {
	return p.request.Target == path && p.request.Method == http.MethodGet && p.intercepted == nil
}

// serveCA responds with the CA, and reports whether the connection can carry another request. It checks the login as
// for any request, so that a client can test its login without using a proxy.
func (p *peer) serveCA(ctx context.Context) bool {
	if err := p.verifyLogin(ctx); err != nil {
		return p.refuse(err, nil)
	}
	var body []byte
	switch {
	case p.options.Authority != nil:
		for _, certificate := range p.options.Authority.Chain() {
			body = append(body, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})...)
		}
	case p.login.intercept:
		return p.refuse(errNoCA, nil)
	}

	return p.serveFile(ContentTypeCA, body)
}

func (p *peer) verifyLogin(ctx context.Context) error {
	if err := p.authenticate(); err != nil {
		return err
	}

	return p.slots.Login(ctx, p.login.token)
}
