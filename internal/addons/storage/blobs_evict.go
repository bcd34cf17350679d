package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// keepSets and keepBytes bound the number and the compressed size of the sets that Evict retains per add-on. A
	// set is a stored render, plan or inventory.
	keepSets  = 10
	keepBytes = 4 << 20
	// gracePeriod is how long a newly stored set is safe from eviction. It protects a set whose Put is in
	// progress, or whose digest is not in an Addon's status yet.
	gracePeriod = 10 * time.Minute
)

// Evict deletes an add-on's oldest sets until at most 10 sets and 4 MiB remain. It also deletes incomplete sets
// that an interrupted Put left behind. It never deletes the sets listed in `keep`, or those stored in the last 10
// minutes.
func (s *Blobs) Evict(ctx context.Context, addon string, keep []Digest) error {
	// With a resourceVersion, the API server answers from its cache instead of reading every Secret from etcd. A stale
	// answer is harmless, because each deletion has a precondition.
	var from metav1.ListOptions
	if version := s.lastWrite.Load(); version != nil {
		from.ResourceVersion = *version
		from.ResourceVersionMatch = metav1.ResourceVersionMatchNotOlderThan
	}
	sets, err := s.list(ctx, addon, from)
	if err != nil {
		return fmt.Errorf("evict sets of add-on %s: %w", addon, err)
	}
	var failed []error
	for _, old := range s.evictable(sets, keep, s.Clock.Now()) {
		failed = append(failed, s.evict(ctx, old))
	}
	if err := errors.Join(failed...); err != nil {
		return fmt.Errorf("evict sets of add-on %s: %w", addon, err)
	}
	return nil
}

// Drop deletes the release history and all sets of an add-on.
func (s *Blobs) Drop(ctx context.Context, addon string) error {
	if err := s.Client.Delete(ctx, s.historySecret(addon)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("delete the release history of add-on %s: %w", addon, err)
	}
	sets, err := s.list(ctx, addon, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("delete the sets of add-on %s: %w", addon, err)
	}
	var failed []error
	for _, each := range sets {
		for i := range each.chunks {
			failed = append(failed, client.IgnoreNotFound(s.remove(ctx, &each.chunks[i])))
		}
	}
	if err := errors.Join(failed...); err != nil {
		return fmt.Errorf("delete the sets of add-on %s: %w", addon, err)
	}
	return nil
}

// listedSet describes a set by the metadata of its chunks. Each chunk is a Secret that holds one piece of the set.
type listedSet struct {
	digest Digest
	// chunks are sorted by index. Put writes chunk 0 last, so a set without chunk 0 is incomplete.
	chunks []metav1.ObjectMeta
	bytes  int
	used   time.Time
}

func (l *listedSet) complete() bool { return l.chunks[0].Labels[labelChunk] == "0" }

// list returns an add-on's sets. It reads only metadata, because sets are large.
func (s *Blobs) list(ctx context.Context, addon string, from metav1.ListOptions) ([]*listedSet, error) {
	var secrets metav1.PartialObjectMetadataList
	secrets.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("SecretList"))
	if err := s.Client.List(ctx, &secrets, &client.ListOptions{Namespace: s.Namespace, Raw: &from}, client.MatchingLabels{labelAddon: addon}); err != nil {
		return nil, fmt.Errorf("list Secrets of namespace %s: %w", s.Namespace, err)
	}
	byDigest := map[Digest]*listedSet{}
	var sets []*listedSet
	for i := range secrets.Items {
		chunk := secrets.Items[i].ObjectMeta
		d := Digest(chunk.Labels[labelDigest])
		if byDigest[d] == nil {
			byDigest[d] = &listedSet{digest: d}
			sets = append(sets, byDigest[d])
		}
		byDigest[d].add(chunk)
	}
	for _, each := range sets {
		slices.SortFunc(each.chunks, func(a, b metav1.ObjectMeta) int { return cmp.Compare(chunkIndex(a), chunkIndex(b)) })
	}
	return sets, nil
}

func (l *listedSet) add(chunk metav1.ObjectMeta) {
	l.chunks = append(l.chunks, chunk)
	// An annotation is malformed only if it was edited, and is then ignored.
	if bytes, err := strconv.Atoi(chunk.Annotations[annotationBytes]); err == nil {
		l.bytes = max(l.bytes, bytes)
	}
	if used, err := time.Parse(time.RFC3339Nano, chunk.Annotations[annotationUsed]); err == nil && used.After(l.used) {
		l.used = used
	}
}

func chunkIndex(chunk metav1.ObjectMeta) int {
	n, err := strconv.Atoi(chunk.Labels[labelChunk])
	if err != nil {
		return maxChunks
	}
	return n
}

// evictable returns the sets to delete. The sets in keep and those within gracePeriod are always retained, and
// count against the limits first. The newest of the others are retained as far as the limits allow.
func (s *Blobs) evictable(sets []*listedSet, keep []Digest, now time.Time) []*listedSet {
	slices.SortFunc(sets, func(a, b *listedSet) int {
		return cmp.Or(b.used.Compare(a.used), cmp.Compare(a.digest, b.digest))
	})
	var candidates, evicted []*listedSet
	count, bytes := 0, 0
	for _, each := range sets {
		switch {
		case slices.Contains(keep, each.digest), now.Sub(each.used) < gracePeriod:
			count, bytes = count+1, bytes+each.bytes
		case !each.complete():
			evicted = append(evicted, each)
		default:
			candidates = append(candidates, each)
		}
	}
	for i, each := range candidates {
		bytes += each.bytes
		if count+i >= keepSets || bytes > s.sizes.keep {
			return append(evicted, candidates[i:]...)
		}
	}
	return evicted
}

// evict deletes the chunks of a set, chunk 0 first. It stops at a chunk that has changed since it was listed,
// because that means that Put has stored the set again.
func (s *Blobs) evict(ctx context.Context, old *listedSet) error {
	for i := range old.chunks {
		err := s.remove(ctx, &old.chunks[i], ifUnchanged(&old.chunks[i]))
		if apierrors.IsConflict(err) {
			return nil
		}
		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("delete Secret %s/%s: %w", s.Namespace, old.chunks[i].Name, err)
		}
	}
	return nil
}
