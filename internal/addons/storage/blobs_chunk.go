package storage

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// secretType is the type of the Secrets that this package writes. It lets other tools filter them out.
	secretType corev1.SecretType = "rendimiento.ai/addon-set" // #nosec G101 -- the name of a type

	labelAddon  = "sets.rendimiento.ai/addon"
	labelKind   = "sets.rendimiento.ai/kind"
	labelDigest = "sets.rendimiento.ai/digest"
	// A set (an add-on's render, plan or inventory) is split into chunks, and each chunk is one Secret. labelChunk
	// is the chunk's index, from 0. labelChunks is the number of chunks in the set.
	labelChunk  = "sets.rendimiento.ai/chunk"
	labelChunks = "sets.rendimiento.ai/chunks"
	// annotationBytes is the compressed size of the whole set.
	annotationBytes = "sets.rendimiento.ai/bytes"
	// annotationUsed is when the set was last stored. Updating it also changes the Secret's resourceVersion. Evict
	// deletes only the resourceVersion that it listed, so it cannot delete a set that was stored again in the
	// meantime.
	annotationUsed = "sets.rendimiento.ai/used"

	dataField = "set.gz"
	// chunkBytes stays below the 1 MiB limit of a Secret.
	chunkBytes = 900 << 10
	maxChunks  = 32
	// MaxBytes is the maximum uncompressed size of a set.
	MaxBytes = 64 << 20
)

// sizes holds the limits chunkBytes, keepBytes and MaxBytes. Only tests use other values.
type sizes struct{ chunk, keep, plain int }

// storedSet is a set in its stored form: compressed and, if it is sensitive, encrypted. It is split into chunks
// of one Secret each.
type storedSet struct {
	addon      string
	kind       Kind
	digest     Digest
	packed     []byte
	chunkBytes int
}

func (s *storedSet) chunks() int { return (len(s.packed) + s.chunkBytes - 1) / s.chunkBytes }

// chunk builds the Secret for chunk i.
func (s *storedSet) chunk(namespace string, i int, now time.Time) *corev1.Secret {
	immutable := true
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace,
			Name:      chunkName(s.digest, i),
			Labels: map[string]string{
				labelAddon: s.addon, labelKind: string(s.kind), labelDigest: string(s.digest),
				labelChunk: strconv.Itoa(i), labelChunks: strconv.Itoa(s.chunks()),
			},
			Annotations: map[string]string{
				annotationBytes: strconv.Itoa(len(s.packed)), annotationUsed: now.UTC().Format(time.RFC3339Nano),
			},
		},
		Type:      secretType,
		Immutable: &immutable,
		Data:      map[string][]byte{dataField: s.packed[i*s.chunkBytes : min((i+1)*s.chunkBytes, len(s.packed))]},
	}
}

func chunkName(d Digest, i int) string { return fmt.Sprintf("addon-set-%s-%d", d, i) }

func (s *Blobs) compress(data []byte) ([]byte, error) {
	if len(data) > s.sizes.plain {
		return nil, fmt.Errorf("%w: %d MiB uncompressed, but the limit is %d MiB", ErrTooLarge, len(data)>>20, s.sizes.plain>>20)
	}
	var out bytes.Buffer
	w, ok := s.gzipWriters.Get().(*gzip.Writer)
	if !ok {
		w = gzip.NewWriter(nil)
	}
	defer func() {
		w.Reset(nil) // so that the pool does not retain the output
		s.gzipWriters.Put(w)
	}()
	w.Reset(&out)
	if _, err := w.Write(data); err != nil {
		return nil, fmt.Errorf("gzip: %w", err)
	}
	if err := w.Close(); err != nil {
		return nil, fmt.Errorf("gzip: %w", err)
	}
	return out.Bytes(), nil
}

// decompress gunzips data. It fails above MaxBytes, because a small Secret can expand to any size.
func (s *Blobs) decompress(data []byte) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, fmt.Errorf("gunzip: %w", err)
	}

	plain, err := io.ReadAll(io.LimitReader(r, int64(s.sizes.plain)+1))
	if err != nil {
		return nil, fmt.Errorf("gunzip: %w", err)
	}

	if len(plain) > s.sizes.plain {
		return nil, fmt.Errorf("it expands to more than %d MiB", s.sizes.plain>>20)
	}
	return plain, nil
}
