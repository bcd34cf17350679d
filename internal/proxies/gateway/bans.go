package gateway

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/reservation"
)

const (
	// maxSearched is how many bytes of a decoded body the ban rules are matched against.
	maxSearched = 64 << 10
	// maxEncoded is how many bytes of a compressed body are read. It leaves room for the largest Zstandard block,
	// because an incomplete block cannot be decoded.
	maxEncoded = 132 << 10
	// maxWindow is the largest Zstandard window that RFC 9659 allows in HTTP.
	maxWindow = 8 << 20
	// These limit the wait for the start of a body, with and without a known length. Only the bytes that arrive in
	// time are searched, so that streaming responses are not held up.
	waitKnownLength   = 10 * time.Second
	waitUnknownLength = 2 * time.Second
)

// matchBan returns the 1-based number of the first ban rule that a response matches, or 0 if none matches.
func matchBan(r *response) int {
	var body searchedBody
	read := false
	return 1 + slices.IndexFunc(r.Bans, func(rule reservation.BanRule) bool {
		if len(rule.Status) > 0 && !slices.Contains(rule.Status, r.head.Status) || rule.Header != "" && !hasHeader(&r.head, rule) {
			return false
		}
		if rule.Body != "" && !read {
			body, read = searchedBody{contentType: r.head.Get("Content-Type"), raw: decodedStart(r)}, true
		}
		return body.contains(rule.Body)
	})
}

func hasHeader(h *http1.Head, rule reservation.BanRule) bool {
	return slices.ContainsFunc(h.Fields, func(f http1.Field) bool {
		return f.Is(rule.Header) && strings.Contains(strings.ToLower(f.Value), strings.ToLower(rule.Value))
	})
}

// decodedStart returns the start of the decoded body, without consuming the body. It returns nil for an event
// stream.
func decodedStart(r *response) []byte {
	if isEventStream(&r.head) {
		return nil
	}
	limit, wait, encodings := maxSearched, waitKnownLength, strings.ToLower(r.head.Get("Content-Encoding"))
	if encodings != "" || r.head.Coding != "" {
		limit = maxEncoded
	}
	if r.head.Length < 0 {
		wait = waitUnknownLength
	}
	text := decode(r.head.Coding, r.body.Peek(limit, wait))
	for _, encoding := range slices.Backward(strings.Split(encodings, ",")) {
		text = decode(strings.TrimSpace(encoding), text)
	}
	return text[:min(len(text), maxSearched)]
}

func isEventStream(h *http1.Head) bool {
	return strings.HasPrefix(h.Get("Content-Type"), "text/event-stream")
}

// decode decompresses as much of data as it can, because data is usually only the start of a body. It returns
// data unchanged if the encoding is unknown or the gzip header is invalid.
func decode(encoding string, data []byte) []byte {
	var decoder io.Reader
	var err error
	switch encoding {
	case "gzip", "x-gzip":
		decoder, err = gzip.NewReader(bytes.NewReader(data))
	case "deflate":
		if decoder, err = zlib.NewReader(bytes.NewReader(data)); err != nil { // some servers omit the zlib header
			decoder, err = flate.NewReader(bytes.NewReader(data)), nil
		}
	case "br":
		decoder = brotli.NewReader(bytes.NewReader(data))
	case "zstd":
		var z *zstd.Decoder
		if z, err = zstd.NewReader(bytes.NewReader(data), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow)); err == nil {
			defer z.Close()
		}
		decoder = z
	}
	if decoder == nil || err != nil {
		return data
	}
	text, _ := io.ReadAll(io.LimitReader(decoder, maxSearched))
	return text
}
