package upstream

import (
	"errors"
	"fmt"
	"io"

	"example.com/fairlead/internal/proxies/gateway/socks"
)

// socks performs the client's side of RFC 1928 and RFC 1929. Unlike golang.org/x/net/proxy, it distinguishes a
// failed login from a failed connection to the target.
func (c *Conn) socks() error {
	if err := c.socksLogin(); err != nil {
		return UnreachableError{fmt.Errorf("SOCKS login: %w", err)}
	}
	request, err := socks.AppendAddress([]byte{socks.Version, socks.Connect, 0}, c.route.Target)
	if err != nil {
		return err
	}
	var reply [3]byte
	if err := c.exchange(request, reply[:]); err != nil {
		return fmt.Errorf("no SOCKS reply: %w", err)
	}
	if reply[1] != socks.Succeeded {
		return socks.ReplyError(reply[1])
	}
	_, err = socks.ReadAddress(c)
	return err
}

func (c *Conn) socksLogin() error {
	r := &c.route
	greeting := []byte{socks.Version, 1, socks.NoLogin}
	if r.Username != "" {
		greeting = []byte{socks.Version, 2, socks.NoLogin, socks.PasswordLogin}
	}
	var reply [2]byte
	switch err := c.exchange(greeting, reply[:]); {
	case err != nil:
		return err
	case reply == [2]byte{socks.Version, socks.NoLogin}:
		return nil
	case reply != [2]byte{socks.Version, socks.PasswordLogin}:
		return errors.New("the proxy accepts none of the offered methods")
	}
	login, err := socks.AppendTexts([]byte{socks.LoginVersion}, r.Username, r.Password)
	if err == nil {
		err = c.exchange(login, reply[:])
	}
	if err == nil && reply[1] != socks.Succeeded {
		return ErrLogin
	}
	return err
}

func (c *Conn) exchange(request, reply []byte) error {
	_, err := c.Write(request)
	if err == nil {
		_, err = io.ReadFull(c, reply)
	}
	return err
}
