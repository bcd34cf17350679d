package http1

import (
	"fmt"
	"strconv"
	"strings"
)

// maxSearchedList is the longest Connection value that Head.Lists searches directly.
const maxSearchedList = 64

// list joins the values of the fields that have the same name. It allocates only for a repeated field.
type list struct {
	present bool
	first   string
	more    []byte
}

func (l *list) add(value string) {
	if l.present {
		l.more = append(append(l.more, ','), value...)
	} else {
		l.present, l.first = true, value
	}
}

func (l *list) String() string { return l.first + string(l.more) }

// readFraming sets Close from the Connection fields, and returns the Content-Length and Transfer-Encoding fields.
func (h *Head) readFraming() (lengths, codings list) {
	var connection list
	for _, f := range h.Fields {
		switch {
		case f.Is("Content-Length"):
			lengths.add(f.Value)
		case f.Is("Transfer-Encoding"):
			codings.add(f.Value)
		case f.Is("Connection"), f.Is("Proxy-Connection"):
			connection.add(f.Value)
		}
	}
	h.connection = connection.String()
	if len(h.connection) > maxSearchedList {
		h.listed = map[string]bool{}
		for token := range strings.SplitSeq(strings.ToLower(h.connection), ",") {
			h.listed[clean(token)] = true
		}
	}
	h.Close = h.Lists("close") || h.Old && !h.Lists("keep-alive")
	return lengths, codings
}

// frameRequest sets Length and Close. It refuses the framing that RFC 9112 section 6 forbids, because a server in
// front of the gateway may see the request end elsewhere.
func (h *Head) frameRequest() (err error) {
	lengths, codings := h.readFraming()
	switch {
	case codings.present && lengths.present:
		return fmt.Errorf("%w: both Content-Length and Transfer-Encoding", ErrMalformed)
	case codings.present && h.Old:
		return fmt.Errorf("%w: Transfer-Encoding in HTTP/1.0", ErrMalformed)
	case codings.present && !(Field{Name: codings.String()}).Is("chunked"):
		return fmt.Errorf("%w: Transfer-Encoding must be chunked", ErrMalformed)
	case codings.present:
		h.Length = Chunked
	case lengths.present:
		h.Length, err = parseLength(lengths.String(), true)
	}
	return err
}

// frameResponse sets Length, Coding and Close. Like Chromium, it ignores unknown and repeated transfer codings,
// and a Content-Length that is not a number.
func (h *Head) frameResponse(method string) (err error) {
	lengths, codings := h.readFraming()
	switch {
	case h.Bodyless(method):
		return nil
	case codings.present && h.readCodings(codings.String()):
		h.Length = Chunked
	case h.Coding != "":
		h.Length = UntilClose
	default:
		h.Length, err = parseLength(lengths.String(), false)
	}
	// If the fields contradict each other, the next response may not start where this one seems to end.
	h.Close = h.Close || h.Length == UntilClose || lengths.present && codings.present
	return err
}

// readCodings sets Coding, and reports whether the codings include chunked.
func (h *Head) readCodings(codings string) (chunked bool) {
	for coding := range strings.SplitSeq(codings, ",") {
		switch coding = strings.ToLower(clean(coding)); coding {
		case "chunked":
			chunked = true
		case "gzip", "x-gzip", "deflate":
			h.Coding = coding
		}
	}
	return chunked
}

// parseLength reads a list of equal lengths. Unless strict is true, it ignores text after a number, as curl does,
// and returns UntilClose if there is no number.
func parseLength(lengths string, strict bool) (int64, error) {
	length := int64(UntilClose)
	for text := range strings.SplitSeq(lengths, ",") {
		text = clean(text)
		digits := leadingDigits(strings.TrimPrefix(text, "+"))
		if digits == "" && !strict {
			continue
		}
		n, err := strconv.ParseInt(digits, 10, 64)
		if err != nil || strict && digits != text || length >= 0 && n != length {
			return 0, fmt.Errorf("%w: invalid Content-Length", ErrMalformed)
		}
		length = n
	}
	return length, nil
}
