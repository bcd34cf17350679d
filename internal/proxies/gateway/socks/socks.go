// Package socks encodes the parts of SOCKS5 (RFC 1928, RFC 1929) that client and server share.
package socks

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/netip"
	"strconv"
)

// Versions, login methods and the one supported command.
const (
	Version       = 5
	LoginVersion  = 1
	NoLogin       = 0
	PasswordLogin = 2
	NoMethod      = 0xff
	Connect       = 1
)

// Reply codes.
const (
	Succeeded = iota
	GeneralFailure
	NotAllowed
	NetworkUnreachable
	HostUnreachable
	ConnectionRefused
	TTLExpired
	CommandNotSupported
)

// Address types.
const (
	ipv4   = 1
	domain = 3
	ipv6   = 4
)

// ReplyError is a negative reply.
type ReplyError byte

func (e ReplyError) Error() string {
	texts := [...]string{"succeeded", "general failure", "not allowed", "network unreachable", "host unreachable", "connection refused", "TTL expired", "command not supported"}
	if int(e) < len(texts) {
		return "cannot connect to the target: " + texts[e]
	}
	return fmt.Sprintf("cannot connect to the target: SOCKS reply %d", byte(e))
}

// AppendTexts appends strings, each after its length.
func AppendTexts(b []byte, texts ...string) ([]byte, error) {
	for _, text := range texts {
		n := len(text)
		if n > math.MaxUint8 {
			return nil, errors.New("SOCKS5 limits names and passwords to 255 bytes")
		}
		b = append(append(b, byte(n)), text...)
	}
	return b, nil
}

// ReadText reads a length and that many bytes.
func ReadText(r io.Reader) (string, error) {
	var text [1 + math.MaxUint8]byte
	if _, err := io.ReadFull(r, text[:1]); err != nil {
		return "", err
	}
	n, err := io.ReadFull(r, text[1:1+int(text[0])])
	return string(text[1 : 1+n]), err
}

// AppendAddress appends a host:port.
func AppendAddress(b []byte, address string) ([]byte, error) {
	host, portText, _ := net.SplitHostPort(address)
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("invalid address %q", address)
	}
	switch ip, _ := netip.ParseAddr(host); {
	case ip.Is4():
		b = append(append(b, ipv4), ip.AsSlice()...)
	case ip.Is6():
		b = append(append(b, ipv6), ip.AsSlice()...)
	default:
		b, err = AppendTexts(append(b, domain), host)
	}
	return binary.BigEndian.AppendUint16(b, uint16(port)), err
}

// ReadAddress reads a host:port.
func ReadAddress(r io.Reader) (string, error) {
	var b [net.IPv6len]byte
	if _, err := io.ReadFull(r, b[:1]); err != nil {
		return "", err
	}
	var host string
	var err error
	switch size := net.IPv6len; b[0] {
	case domain:
		host, err = ReadText(r)
	case ipv4:
		size = net.IPv4len
		fallthrough
	case ipv6:
		_, err = io.ReadFull(r, b[:size])
		host = net.IP(b[:size]).String()
	default:
		err = fmt.Errorf("unknown SOCKS address type %d", b[0])
	}
	if err == nil {
		_, err = io.ReadFull(r, b[:2])
	}
	return net.JoinHostPort(host, strconv.Itoa(int(binary.BigEndian.Uint16(b[:2])))), err
}
