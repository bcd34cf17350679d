package timeline

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "example.com/fairlead/api/client"
)

const (
	// labelStore holds the Store's name on each of its ConfigMaps.
	labelStore = "fairlead.rendimiento.ai/activity"
	// annotationSequence holds a number that orders the Store's ConfigMaps, called segments, from oldest to
	// newest.
	annotationSequence = "fairlead.rendimiento.ai/sequence"
	dataKey            = "entries.jsonl.gz"

	segments = 32
	// segmentBytes is the uncompressed size at which a segment is full.
	segmentBytes = 512 << 10
	// appendBatch limits the entries per write, so that appending to an almost full segment stays within the
	// size limit of a ConfigMap.
	appendBatch = 100
)

// Store holds the timeline in a ring of ConfigMaps, called segments. When all are full, the oldest is
// overwritten. Several processes may append at once.
type Store struct {
	// Client must bypass the cache.
	Client          client.Client
	Namespace, Name string

	mu sync.Mutex
	// decoded caches segments by ConfigMap name.
	decoded map[string]decodedSegment
}

type decodedSegment struct {
	version string
	entries []api.Activity
}

// Append stores entries. After an error, some of them may have been stored.
func (s *Store) Append(ctx context.Context, entries ...api.Activity) error {
	raced := func(err error) bool { return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) }
	for batch := range slices.Chunk(entries, appendBatch) {
		if err := retry.OnError(retry.DefaultBackoff, raced, func() error { return s.append(ctx, batch) }); err != nil {
			return fmt.Errorf("write ConfigMaps %s/%s-*: %w", s.Namespace, s.Name, err)
		}
	}
	return nil
}

// Entries returns the stored entries in reverse order of writing. Callers must not modify them. If a segment
// cannot be read, Entries returns the other segments' entries together with the error.
func (s *Store) Entries(ctx context.Context) ([]*api.Activity, error) {
	stored, err := s.list(ctx)
	var all []*api.Activity
	for _, meta := range slices.Backward(stored) {
		entries, readErr := s.read(ctx, meta.ObjectMeta)
		err = cmp.Or(err, readErr)
		for i := range slices.Backward(entries) {
			all = append(all, &entries[i])
		}
	}
	if err != nil {
		err = fmt.Errorf("read ConfigMaps %s/%s-*: %w", s.Namespace, s.Name, err)
	}
	return all, err
}

func (s *Store) append(ctx context.Context, entries []api.Activity) error {
	segment, lines, err := s.head(ctx)
	if err != nil {
		return err
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(lines)
	encoder := json.NewEncoder(w)
	for _, e := range entries {
		err = errors.Join(err, encoder.Encode(e))
	}
	if err := errors.Join(err, w.Close()); err != nil {
		return err
	}
	segment.BinaryData = map[string][]byte{dataKey: packed.Bytes()}
	if segment.ResourceVersion == "" {
		return s.Client.Create(ctx, segment)
	}
	return s.Client.Update(ctx, segment)
}

// head returns the segment to append to, and its content.
func (s *Store) head(ctx context.Context) (*corev1.ConfigMap, []byte, error) {
	stored, err := s.list(ctx)
	if err != nil {
		return nil, nil, err
	}
	sequence := 0
	if len(stored) > 0 {
		var newest corev1.ConfigMap
		if err := s.Client.Get(ctx, client.ObjectKeyFromObject(&stored[len(stored)-1]), &newest); err != nil {
			return nil, nil, err
		}
		// A damaged segment counts as full.
		if lines, err := unpack(&newest); err == nil && len(lines) < segmentBytes {
			return &newest, lines, nil
		}
		sequence = sequenceOf(newest.ObjectMeta) + 1
	}
	next := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
		Namespace: s.Namespace, Name: fmt.Sprintf("%s-%d", s.Name, sequence%segments),
		Labels: map[string]string{labelStore: s.Name}, Annotations: map[string]string{annotationSequence: strconv.Itoa(sequence)},
	}}
	if i := slices.IndexFunc(stored, func(m metav1.PartialObjectMetadata) bool { return m.Name == next.Name }); i >= 0 {
		next.ResourceVersion = stored[i].ResourceVersion
	}

	// A segment that has lost its label is not listed, and its name would block every later write.
	var unlisted corev1.ConfigMap
	if s.Client.Get(ctx, client.ObjectKeyFromObject(next), &unlisted) == nil && unlisted.Labels[labelStore] != s.Name {
		next.ResourceVersion = unlisted.ResourceVersion

		if lines, err := unpack(&unlisted); err == nil {
			return next, lines, nil
		}
	}

	return next, nil, nil
}

// list returns the metadata of the segments, oldest first.
func (s *Store) list(ctx context.Context) ([]metav1.PartialObjectMetadata, error) {
	var list metav1.PartialObjectMetadataList
	list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("ConfigMapList"))
	err := s.Client.List(ctx, &list, client.InNamespace(s.Namespace), client.MatchingLabels{labelStore: s.Name})
	slices.SortFunc(list.Items, func(a, b metav1.PartialObjectMetadata) int {
		return cmp.Compare(sequenceOf(a.ObjectMeta), sequenceOf(b.ObjectMeta))
	})
	return list.Items, err
}

func (s *Store) read(ctx context.Context, meta metav1.ObjectMeta) ([]api.Activity, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if cached := s.decoded[meta.Name]; cached.version == meta.ResourceVersion {
		return cached.entries, nil
	}
	var segment corev1.ConfigMap
	if err := s.Client.Get(ctx, client.ObjectKey{Namespace: meta.Namespace, Name: meta.Name}, &segment); err != nil {
		return nil, client.IgnoreNotFound(err)
	}
	lines, err := unpack(&segment)
	var entries []api.Activity
	for decoder := json.NewDecoder(bytes.NewReader(lines)); err == nil && decoder.More(); {
		var e api.Activity
		err = decoder.Decode(&e)
		entries = append(entries, e)
	}
	if err != nil {
		return nil, fmt.Errorf("%s is damaged; delete it: %w", meta.Name, err)
	}
	if s.decoded == nil {
		s.decoded = map[string]decodedSegment{}
	}
	s.decoded[meta.Name] = decodedSegment{segment.ResourceVersion, entries}
	return entries, nil
}

func unpack(segment *corev1.ConfigMap) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(segment.BinaryData[dataKey]))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(r, 4*segmentBytes))
}

func sequenceOf(meta metav1.ObjectMeta) int {
	n, _ := strconv.Atoi(meta.Annotations[annotationSequence]) // a missing or invalid number yields 0, so the segment sorts as the oldest
	return n
}
