// Package http1 reads and writes HTTP/1 messages for a proxy.
//
// Unlike net/http, it preserves the order and spelling of header fields, and forwards the
// malformed URLs and values that real sites use. It is strict about framing: the caller writes
// new framing fields for every message, so both sides always agree on where a message ends.
package http1

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"
)

const (
	// MaxHead is the limit on a request's start line with its header fields, and on a trailer.
	MaxHead = 64 << 10
	// maxResponseHead is that limit for a response. It is curl's; Chromium accepts 256 KiB.
	maxResponseHead = 300 << 10
)

// Values of Head.Length other than a byte count.
const (
	Chunked    = -1
	UntilClose = -2
)

// Parse errors.
var (
	ErrTooLarge  = errors.New("the headers are too large")
	ErrMalformed = errors.New("malformed HTTP message")
)

// Field is a header field.
type Field struct{ Name, Value string }

// Is reports whether the field has the given name, ignoring case.
func (f Field) Is(name string) bool {
	return len(f.Name) == len(name) && strings.EqualFold(f.Name, name)
}

// Head is the start line and header of a request or response.
type Head struct {
	Method, Target string
	Status         int
	Reason         string
	// Old is true for HTTP/1.0.
	Old    bool
	Fields []Field
	// Length is the size in bytes of the body that follows, or Chunked or UntilClose.
	Length int64
	// Close is true if the connection ends after this message.
	Close bool
	// Size is the length in bytes of a request's head.
	Size int
	// Coding is a response's transfer coding other than chunked, such as gzip. Only Body.Send decodes it.
	Coding string

	// connection joins the values of the Connection and Proxy-Connection fields.
	connection string
	// listed holds the tokens of connection in lower case, if that is too long to search for every field.
	listed map[string]bool
}

// Get returns the value of the first field with the given name, or "".
func (h *Head) Get(name string) string {
	for _, f := range h.Fields {
		if f.Is(name) {
			return f.Value
		}
	}
	return ""
}

// Lists reports whether a Connection or Proxy-Connection field contains token.
func (h *Head) Lists(token string) bool {
	if h.listed != nil {
		return h.listed[strings.ToLower(token)]
	}
	return h.connection != "" && httpguts.HeaderValuesContainsToken([]string{h.connection}, token)
}

// AppendField appends one header line.
func AppendField(b []byte, name, value string) []byte {
	return append(append(append(append(b, name...), ": "...), value...), "\r\n"...)
}

// AppendStatus appends the status line of a response.
func AppendStatus(b []byte, status int, reason string) []byte {
	b = strconv.AppendInt(append(b, "HTTP/1.1 "...), int64(status), 10)
	return append(append(append(b, ' '), reason...), "\r\n"...)
}

// AppendFraming appends the Content-Length or Transfer-Encoding field for a body's length. It appends nothing
// for UntilClose.
func AppendFraming(b []byte, length int64) []byte {
	switch length {
	case UntilClose:
		return b
	case Chunked:
		return append(b, "Transfer-Encoding: chunked\r\n"...)
	}
	return append(strconv.AppendInt(append(b, "Content-Length: "...), length, 10), "\r\n"...)
}

func (h *Head) parseRequest(text string) error {
	line, rest := cutLine(text)
	method, target, _ := strings.Cut(line, " ")
	end := strings.LastIndexByte(target, ' ')
	if end <= 0 || !httpguts.ValidHeaderFieldName(method) || !isHTTP1(target[end+1:]) ||
		strings.ContainsFunc(target, func(r rune) bool { return r < ' ' }) {
		return fmt.Errorf("%w: the request line is not HTTP/1", ErrMalformed)
	}

	*h = Head{Method: method, Target: strings.ReplaceAll(target[:end], " ", "%20"), Old: target[end+1:] == "HTTP/1.0", Fields: h.Fields[:0], Size: len(text)}
	if err := h.parseFields(rest, true); err != nil {
		return err
	}
	if err := h.checkHost(); err != nil {
		return err
	}
	return h.frameRequest()
}

func isHTTP1(version string) bool {
	minor, ok := strings.CutPrefix(version, "HTTP/1.")
	return ok && len(minor) == 1 && leadingDigits(minor) == minor
}

// checkHost applies RFC 9112 section 3.2. It allows a CONNECT without Host, which many clients send.
func (h *Head) checkHost() error {
	hosts := 0
	for _, f := range h.Fields {
		if !f.Is("Host") {
			continue
		}
		hosts++
		if strings.ContainsAny(f.Value, " \t,/") {
			return fmt.Errorf("%w: invalid Host header", ErrMalformed)
		}
	}
	if hosts > 1 || hosts == 0 && !h.Old && h.Method != http.MethodConnect {
		return fmt.Errorf("%w: a request must have one Host header", ErrMalformed)
	}
	return nil
}

// parseResponse accepts what curl or Chromium accepts, such as the status lines "http/1.1 200OK" and "HTTP/2 200".
func (h *Head) parseResponse(text, method string) error {
	line, rest := cutLine(text)
	version, status, _ := strings.Cut(strings.TrimLeft(line, " "), " ")
	status = strings.TrimLeft(status, " ")
	digits := leadingDigits(status)
	code, err := strconv.Atoi(digits)
	if err != nil || code < 100 || code > 999 || len(version) < len("HTTP") || !strings.EqualFold(version[:len("HTTP")], "HTTP") {
		return fmt.Errorf("%w: the status line is not HTTP/1", ErrMalformed)
	}
	*h = Head{Status: code, Reason: clean(status[len(digits):]), Old: !strings.HasSuffix(version, "/1.1"), Fields: h.Fields[:0]}
	if err := h.parseFields(rest, false); err != nil {
		return err
	}
	return h.frameResponse(method)
}

// Bodyless reports whether the response h has no body, whatever its fields announce. method is the request's
// method.
func (h *Head) Bodyless(method string) bool {
	return method == http.MethodHead || h.Status < http.StatusOK || h.Status == http.StatusNoContent || h.Status == http.StatusNotModified ||
		method == http.MethodConnect && h.Status < http.StatusMultipleChoices
}

// parseFields appends the header lines in text to h.Fields. A line with an invalid name is an error if strict is
// true, and is skipped otherwise.
func (h *Head) parseFields(text string, strict bool) error {
	for line, rest := cutLine(text); line != ""; line, rest = cutLine(rest) {
		if isFolded(rest) {
			line, rest = unfold(line, rest)
		}
		name, value, found := strings.Cut(line, ":")
		if !strict {
			name = strings.TrimRight(name, " \t")
		}
		if found && httpguts.ValidHeaderFieldName(name) {
			h.Fields = append(h.Fields, Field{name, clean(value)})
		} else if strict {
			return fmt.Errorf("%w: invalid header name", ErrMalformed)
		}
	}
	return nil
}

func isFolded(text string) bool { return text != "" && (text[0] == ' ' || text[0] == '\t') }

// unfold appends to a header line the continuation lines at the start of text (obsolete line folding).
func unfold(line, text string) (unfolded, rest string) {
	joined := []byte(strings.TrimRight(line, " \t"))
	for isFolded(text) {
		line, text = cutLine(text)
		joined = append(append(joined, ' '), clean(line)...)
	}
	return string(joined), text
}

func leadingDigits(text string) string {
	end := 0
	for end < len(text) && text[end] >= '0' && text[end] <= '9' {
		end++
	}
	return text[:end]
}

func cutLine(text string) (line, rest string) {
	line, rest, _ = strings.Cut(text, "\n")
	return strings.TrimSuffix(line, "\r"), rest
}

var terminatorsToSpaces = strings.NewReplacer("\r", " ", "\x00", " ")

// clean trims a value and replaces CR and NUL with spaces. Another parser might treat those bytes as the end of
// the value.
func clean(value string) string {
	if strings.IndexByte(value, '\r') >= 0 || strings.IndexByte(value, 0) >= 0 {
		value = terminatorsToSpaces.Replace(value)
	}
	for value != "" && (value[0] == ' ' || value[0] == '\t') {
		value = value[1:]
	}
	return strings.TrimRight(value, " \t")
}
