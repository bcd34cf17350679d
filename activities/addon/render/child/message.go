package child

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"example.com/fairlead/activities/addon/render"
	"example.com/fairlead/internal/addons/isolate"
)

// maxPart bounds the header and the body of a message, so that a faulty child cannot exhaust its parent's
// memory.
const maxPart = 256 << 20

var (
	errTooLong    = errors.New("renderer message exceeds the size limit")
	errUnexpected = errors.New("unexpected message from the renderer; it may be a different version")
)

// message is the unit of the pipe protocol. Exactly one of its pointer fields is set.
type message struct {
	// To the child.
	Request *request `json:"request,omitempty"`
	Answer  *answer  `json:"answer,omitempty"`
	// From the child.
	Question *render.Question `json:"question,omitempty"`
	Reply    *reply           `json:"reply,omitempty"`

	// Body is the chart archive in a request, or the encoded manifest.Set in a reply.
	Body []byte `json:"-"`
}

// request is a render.Request without the functions, which stay in the parent.
type request struct {
	Release     string         `json:"release"`
	Namespace   string         `json:"namespace"`
	Values      isolate.Values `json:"values"`
	KubeVersion string         `json:"kubeVersion"`
	APIVersions []string       `json:"apiVersions"`
	HelmVersion string         `json:"helmVersion,omitempty"`
	Helm3Values bool           `json:"helm3Values,omitempty"`
	OwnAPIs     bool           `json:"ownAPIs"`
	Secrets     [][]byte       `json:"secrets"`
	// Lookup is true if the parent serves lookups.
	Lookup bool `json:"lookup"`

	Revision             int  `json:"revision"`
	Upgrade              bool `json:"upgrade"`
	AllHooks             bool `json:"allHooks,omitempty"`
	SkipSchemaValidation bool `json:"skipSchemaValidation"`
}

type answer struct {
	Object isolate.Values `json:"object"`
	Error  string         `json:"error,omitempty"`
}

type reply struct {
	// Asked lists the cluster lookups that the rendered objects depend on.
	Asked []render.Question `json:"asked,omitempty"`
	// Error is empty on success. Class identifies the sentinel error that it wraps, as an index into errorClasses.
	Error string `json:"error,omitempty"`
	Class int    `json:"class"`
}

// send writes the lengths of the JSON header and the body, followed by both.
func send(to io.Writer, m message) error {
	head, err := json.Marshal(m)
	if err != nil {
		return fmt.Errorf("encode a message: %w", err)
	}
	if len(head) > maxPart || len(m.Body) > maxPart {
		return errTooLong
	}
	start := binary.BigEndian.AppendUint32(nil, uint32(len(head)))    // #nosec G115 -- at most maxPart
	start = binary.BigEndian.AppendUint32(start, uint32(len(m.Body))) // #nosec G115 -- at most maxPart
	for _, part := range [][]byte{append(start, head...), m.Body} {
		if _, err := to.Write(part); err != nil {
			return fmt.Errorf("send a message: %w", err)
		}
	}
	return nil
}

// receive reads a message that send wrote. It returns io.EOF if the input ends between messages.
func receive(from io.Reader) (message, error) {
	var lengths [8]byte
	if _, err := io.ReadFull(from, lengths[:]); err != nil {
		return message{}, err
	}
	head, err := readPart(from, binary.BigEndian.Uint32(lengths[:4]))
	if err != nil {
		return message{}, err
	}
	var m message
	if err := json.Unmarshal(head, &m); err != nil {
		return message{}, errors.New("decode a message: invalid JSON") // the parser's error could quote a secret
	}
	m.Body, err = readPart(from, binary.BigEndian.Uint32(lengths[4:]))
	return m, err
}

// readPart allocates only for the bytes that arrive, whatever length was announced.
func readPart(from io.Reader, length uint32) ([]byte, error) {
	if length > maxPart {
		return nil, errTooLong
	}
	var b bytes.Buffer
	n, err := io.CopyN(&b, from, int64(length))
	if err != nil {
		return nil, fmt.Errorf("a message ends after %d of %d bytes: %w", n, length, io.ErrUnexpectedEOF)
	}
	return b.Bytes(), nil
}
