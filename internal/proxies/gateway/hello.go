package gateway

import (
	"bytes"
	"errors"
	"os"
	"time"

	"golang.org/x/crypto/cryptobyte"

	"example.com/fairlead/internal/proxies/gateway/upstream"
)

const (
	// helloWait is how long the gateway waits for a ClientHello in a new tunnel. A later one is not repeated.
	helloWait = 3 * time.Second
	// firstHelloPoll is when the gateway first checks whether the target speaks first, as an SSH server does.
	firstHelloPoll = 10 * time.Millisecond
	// Values from RFC 8446.
	typeClientHello    = 1
	extensionEarlyData = 42
	versionAndRandom   = 2 + 32
)

// awaitHello waits for the first bytes in a new tunnel. If they are a ClientHello that is safe to send twice, it
// consumes and returns them. Otherwise it returns nil and consumes nothing.
func (p *peer) awaitHello(target *upstream.Conn) []byte {
	deadline := time.Now().Add(helloWait)
	for pause := firstHelloPoll; !target.Buffered() && pause > 0; pause = min(2*pause, time.Until(deadline)) {
		first, err := p.conn.Await(pause)
		if first == tlsHandshake {
			return p.takeHello(deadline)
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return nil
		}
		// An error is left to the relay, or to the next attempt if a ClientHello still arrives.
		_, _ = target.Await(time.Millisecond)
	}
	return nil
}

// carriesPlainHTTP reports whether the client has sent an HTTP request in the clear, and has asked to send more. Node's
// fetch opens a tunnel even for an http:// URL. Its requests can then rotate and be retried like any others.
func (p *peer) carriesPlainHTTP() bool {
	if !p.conn.Buffered() {
		return false
	}
	head, _, _ := bytes.Cut(p.conn.Peek(1, time.Time{}), []byte("\r\n\r\n"))
	line, fields, _ := bytes.Cut(head, []byte("\r\n"))
	if !bytes.HasSuffix(line, []byte(" HTTP/1.1")) || bytes.HasPrefix(line, []byte("CONNECT ")) {
		return false
	}
	for field := range bytes.SplitSeq(fields, []byte("\r\n")) {
		if bytes.EqualFold(field, []byte("Connection: keep-alive")) {
			return true
		}
	}
	return false
}

func (p *peer) takeHello(deadline time.Time) []byte {
	sent := p.conn.Peek(recordHeader, deadline)
	if len(sent) >= recordHeader {
		sent = p.conn.Peek(recordHeader+int(sent[3])<<8+int(sent[4]), deadline)
	}
	if !isRepeatableHello(sent) {
		return nil
	}
	hello := bytes.Clone(sent)
	_, _ = p.conn.Read(hello) // consumes the buffered bytes
	return hello
}

// isRepeatableHello reports whether data is exactly one TLS record with a whole ClientHello that announces no
// early data. Early data is a request, which the target could then receive twice.
func isRepeatableHello(data cryptobyte.String) bool {
	var record, hello, skipped cryptobyte.String
	var kind uint8
	framed := data.Skip(3) && data.ReadUint16LengthPrefixed(&record) && data.Empty() &&
		record.ReadUint8(&kind) && record.ReadUint24LengthPrefixed(&hello) && record.Empty()
	// The extensions follow the session ID, the cipher suites and the compression methods.
	return framed && kind == typeClientHello && hello.Skip(versionAndRandom) && hello.ReadUint8LengthPrefixed(&skipped) &&
		hello.ReadUint16LengthPrefixed(&skipped) && hello.ReadUint8LengthPrefixed(&skipped) && lacksEarlyData(hello)
}

func lacksEarlyData(rest cryptobyte.String) bool {
	var extensions cryptobyte.String
	if !rest.Empty() && !rest.ReadUint16LengthPrefixed(&extensions) {
		return false
	}
	for !extensions.Empty() {
		var extension uint16
		var content cryptobyte.String
		if !extensions.ReadUint16(&extension) || !extensions.ReadUint16LengthPrefixed(&content) || extension == extensionEarlyData {
			return false
		}
	}
	return true
}
