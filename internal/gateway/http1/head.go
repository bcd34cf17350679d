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

// MaxHead is the limit on a start line with its header fields.
const MaxHead = 64 << 10

// Values of Head.Length other than a byte count.
const (
	Chunked    = -1
	UntilClose = -2
)

// Parse errors.
var (
	ErrTooLarge  = errors.New("the headers exceed 64 KiB")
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

	// connection joins the values of the Connection and Proxy-Connection fields.
	connection string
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
	if end <= 0 || !httpguts.ValidHeaderFieldName(method) || !strings.HasPrefix(target[end+1:], "HTTP/1.") ||
		strings.ContainsFunc(target, func(r rune) bool { return r < ' ' }) {
		return fmt.Errorf("%w: the request line is not HTTP/1", ErrMalformed)
	}
	*h = Head{Method: method, Target: strings.ReplaceAll(target[:end], " ", "%20"), Old: target[end+1:] == "HTTP/1.0", Fields: h.Fields[:0]}
	if err := h.parseFields(rest, true); err != nil {
		return err
	}
	return h.frame(0)
}

func (h *Head) parseResponse(text, method string) error {
	line, rest := cutLine(text)
	version, status, _ := strings.Cut(line, " ")
	status, reason, _ := strings.Cut(strings.TrimLeft(status, " "), " ")
	code, err := strconv.Atoi(status)
	if err != nil || code < 100 || code > 999 || !strings.HasPrefix(version, "HTTP/1.") {
		return fmt.Errorf("%w: the status line is not HTTP/1", ErrMalformed)
	}
	*h = Head{Status: code, Reason: clean(reason), Old: version == "HTTP/1.0", Fields: h.Fields[:0]}
	if err := h.parseFields(rest, false); err != nil {
		return err
	}
	if err = h.frame(UntilClose); h.Bodyless(method) {
		h.Length, err = 0, nil
	}
	h.Close = h.Close || h.Length == UntilClose
	return err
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
		if last := len(h.Fields) - 1; last >= 0 && (line[0] == ' ' || line[0] == '\t') { // obsolete line folding
			h.Fields[last].Value += " " + clean(line)
			continue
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

// frame sets Length and Close as RFC 9112 section 6.3 specifies. Length is defaultLength if the message has
// neither Content-Length nor Transfer-Encoding.
func (h *Head) frame(defaultLength int64) (err error) {
	var lengths, encodings string
	for _, f := range h.Fields {
		switch {
		case f.Is("Content-Length"):
			lengths = join(lengths, f.Value)
		case f.Is("Transfer-Encoding") && !strings.EqualFold(f.Value, "identity"):
			encodings = join(encodings, f.Value)
		case f.Is("Connection"), f.Is("Proxy-Connection"):
			h.connection = join(h.connection, f.Value)
		}
	}
	// Close after a message with both Content-Length and Transfer-Encoding, which may be a request smuggling
	// attempt.
	h.Close = h.Lists("close") || h.Old && !h.Lists("keep-alive") || lengths != "" && encodings != ""
	h.Length, err = bodyLength(lengths, encodings, defaultLength)
	return err
}

func bodyLength(lengths, encodings string, defaultLength int64) (int64, error) {
	switch {
	case strings.EqualFold(encodings, "chunked"):
		return Chunked, nil
	case encodings != "":
		return 0, fmt.Errorf("%w: unsupported Transfer-Encoding", ErrMalformed)
	case lengths == "":
		return defaultLength, nil
	}
	length := int64(-1)
	for text := range strings.SplitSeq(lengths, ",") {
		n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 63)
		if err != nil || length >= 0 && int64(n) != length { // #nosec G115 -- ParseUint limited n to 63 bits
			return 0, fmt.Errorf("%w: invalid Content-Length", ErrMalformed)
		}
		length = int64(n) // #nosec G115 -- ParseUint limited n to 63 bits
	}
	return length, nil
}

func join(list, item string) string {
	if list == "" {
		return item
	}
	return list + "," + item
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
