package gateway

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/gateway/socks"
)

// serveSOCKS serves one SOCKS5 CONNECT request.
func (p *peer) serveSOCKS(ctx context.Context) {
	p.conn.ReadUntil(time.Now().Add(headerTimeout + p.options.Wait))
	if !p.socksLogin(ctx) {
		return
	}
	var request [3]byte
	_, err := io.ReadFull(p.conn, request[:])
	address, addressErr := socks.ReadAddress(p.conn)
	p.conn.ReadUntil(time.Time{})
	if err != nil || addressErr != nil || request[1] != socks.Connect {
		_, _ = p.conn.Write(socksReply(socks.CommandNotSupported))
		return
	}
	x := p.newTunnel(target{})
	err = p.socksConnect(ctx, x, address)
	if errors.Is(err, errBlocked) {
		_, _ = p.conn.Write(socksReply(socks.NotAllowed))
	} else if err != nil && !errors.Is(err, context.Canceled) {
		// Log the reason, because a SOCKS reply carries only a code.
		p.options.Log.InfoContext(ctx, "SOCKS request failed", "error", err)
		_, _ = p.conn.Write(socksReply(socksCode(err, p.refusalOf(err, &x.failover))))
	}
}

func (p *peer) socksConnect(ctx context.Context, x *exchange, address string) error {
	t, err := tunnelTarget(address)
	if err != nil {
		return err
	}
	x.target = t
	if err := p.applyTarget(ctx, t.host); err != nil {
		return err
	}
	intercepts, err := p.intercepts(t.host)
	if err != nil {
		return err
	}
	if intercepts {
		p.intercept(ctx, t, socksReply(socks.Succeeded))
		return nil
	}
	r, err := x.startTunnel(ctx)
	if err == nil {
		x.serveTunnel(ctx, r, socksReply(socks.Succeeded))
	}
	return err
}

// socksLogin negotiates the SOCKS5 authentication method and sets p.login. It reports whether the client is
// authenticated.
func (p *peer) socksLogin(ctx context.Context) bool {
	methods, err := p.readVersioned()
	if err != nil {
		return false
	}
	if strings.IndexByte(methods, socks.PasswordLogin) < 0 {
		method := byte(socks.NoLogin)
		if p.login, err = p.loginOf("", ""); err != nil {
			p.options.Log.InfoContext(ctx, "SOCKS client offers no login", "reason", p.refusalOf(err, nil).Code)
			method = socks.NoMethod
		}
		_, writeErr := p.conn.Write([]byte{socks.Version, method})
		return err == nil && writeErr == nil
	}
	_, _ = p.conn.Write([]byte{socks.Version, socks.PasswordLogin}) // if this write fails, so do the reads below
	user, userErr := p.readVersioned()
	token, tokenErr := socks.ReadText(p.conn)
	if userErr != nil || tokenErr != nil {
		return false
	}
	if p.login, err = p.loginOf(user, token); err == nil {
		err = p.slots.Login(ctx, p.login.token)
	}
	status := byte(socks.Succeeded)
	if err != nil {
		p.options.Log.InfoContext(ctx, "SOCKS login failed", "reason", p.refusalOf(err, nil).Code, "error", err)
		status = socks.GeneralFailure
	}
	_, writeErr := p.conn.Write([]byte{socks.LoginVersion, status})
	return err == nil && writeErr == nil
}

// readVersioned skips a version byte and reads the length-prefixed string after it.
func (p *peer) readVersioned() (string, error) {
	if _, err := io.ReadFull(p.conn, make([]byte, 1)); err != nil {
		return "", err
	}
	return socks.ReadText(p.conn)
}

// socksReply returns a SOCKS5 reply with the given code. Its bound address is zero, because CONNECT clients do
// not use it.
func socksReply(code byte) []byte { return []byte{socks.Version, code, 0, 1, 0, 0, 0, 0, 0, 0} }

func socksCode(err error, reason *slots.Refusal) byte {
	if reply, ok := errors.AsType[socks.ReplyError](err); ok {
		return byte(reply)
	}
	switch reason.Status {
	case http.StatusBadGateway:
		return socks.HostUnreachable
	case http.StatusServiceUnavailable:
		return socks.GeneralFailure
	}
	return socks.NotAllowed
}
