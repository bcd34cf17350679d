package git

import (
	"cmp"
	"context"
	"crypto"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/go-git/go-billy/v5/osfs"
	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/cache"
	"github.com/go-git/go-git/v5/plumbing/format/idxfile"
	"github.com/go-git/go-git/v5/plumbing/format/packfile"
	"github.com/go-git/go-git/v5/plumbing/hash"
	"github.com/go-git/go-git/v5/storage/filesystem"

	"example.com/fairlead/internal/pkg/fetch"
)

const (
	// packDir is the directory of a repository's packs.
	packDir = "objects/pack"
	// largeObject is the size in bytes above which go-git streams an object instead of loading it.
	largeObject = 1 << 20
	// maxObjects bounds the objects in a pack, because their index is held in memory.
	maxObjects = 1 << 20
	// maxInflation bounds the total unpacked size of a pack, as a multiple of Reader.MaxPack.
	maxInflation = 64
)

func store(dir string) *filesystem.Storage {
	return storeWithCache(dir, cache.NewObjectLRU(cache.MiByte))
}

func storeWithCache(dir string, recent cache.Object) *filesystem.Storage {
	return filesystem.NewStorageWithOptions(osfs.New(dir, osfs.WithBoundOS()), recent,
		filesystem.Options{LargeObjectThreshold: largeObject})
}

// localStore opens the object store of the local repository at path. The store need not be in path/.git: a linked
// worktree, for example, uses the store of the main repository.
func localStore(path string) (*filesystem.Storage, error) {
	repo, err := openLocal(path)
	if err != nil {
		return nil, err
	}
	opened, ok := repo.Storer.(*filesystem.Storage)
	if !ok {
		return nil, fetch.Permanent("the repository is not stored in a directory")
	}
	return filesystem.NewStorageWithOptions(opened.Filesystem(), cache.NewObjectLRU(cache.MiByte),
		filesystem.Options{LargeObjectThreshold: largeObject}), nil
}

// packContents summarizes a pack, as scanned by checkSizes.
type packContents struct {
	count uint32
	// bases are the objects that deltas refer to by ID. A thin pack omits those that the client already has.
	bases map[plumbing.Hash]bool
}

// receivePack downloads a pack, and writes it and its index into an empty directory. If the pack is thin, meaning
// that its deltas refer to objects outside it, receivePack adds those objects from the given clone. It writes
// nothing for a pack without objects.
func (r *Reader) receivePack(ctx context.Context, dir string, base *clone, from io.Reader) (err error) {
	dir = filepath.Join(dir, packDir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fetch.Temporary("create a git cache entry: %w", err)
	}
	pack, err := os.CreateTemp(dir, fetch.Unfinished)
	if err != nil {
		return fetch.Temporary("write a pack: %w", err)
	}
	defer func() { err = errors.Join(err, pack.Close()) }()
	if err := r.download(pack, from); err != nil {
		return err
	}
	contents, err := r.checkSizes(ctx, pack)
	if err != nil {
		return fmt.Errorf("pack: %w", err)
	}
	received := contents.count
	if received == 0 {
		return os.Remove(pack.Name())
	}
	if err := base.fixThinPack(pack, &contents); err != nil {
		return fmt.Errorf("complete the thin pack: %w", err)
	}
	name, distinct, err := writeIndex(dir, pack)
	if err != nil {
		return err
	}
	if contents.count > received && distinct != int64(contents.count) {
		// Reject the pack, because fixThinPack appended an object that was already in it. A duplicate object could
		// let the pack's deltas form a cycle.
		return errors.New("the thin pack contains one of its own bases")
	}
	return os.Rename(pack.Name(), name)
}

func (r *Reader) download(pack *os.File, from io.Reader) error {
	err := fetch.Copy(pack, from, r.MaxPack)
	if large := new(fetch.TooLargeError); errors.As(err, &large) {
		return fmt.Errorf("pack: %w: move the manifests to a smaller repository", err)
	}
	if err != nil {
		return fmt.Errorf("receive the pack: %w", err)
	}
	return verifyChecksum(pack.Name())
}

// verifyChecksum compares a pack or an index with the checksum at its end.
func verifyChecksum(path string) error {
	file, err := os.Open(path) // #nosec G304 -- the file is in the git cache
	if err != nil {
		return fetch.Temporary("read a pack: %w", err)
	}
	defer func() { _ = file.Close() }() // the file is read-only
	info, err := file.Stat()
	if err != nil {
		return fetch.Temporary("read a pack: %w", err)
	}
	sum, stored := hash.New(crypto.SHA1), make([]byte, hash.Size)
	if _, err := io.CopyN(sum, file, max(0, info.Size()-hash.Size)); err != nil {
		return fetch.Temporary("read a pack: %w", err)
	}
	if _, err := io.ReadFull(file, stored); err != nil || string(stored) != string(sum.Sum(nil)) {
		return fetch.Temporary("the pack is truncated or corrupt")
	}
	return nil
}

// checkSizes checks the sizes that a pack's objects declare against the limits. It must run before any delta is
// applied, because a few bytes of delta can expand to gigabytes.
func (r *Reader) checkSizes(ctx context.Context, pack io.ReadSeeker) (contents packContents, err error) {
	if _, err := pack.Seek(0, io.SeekStart); err != nil {
		return contents, fetch.Temporary("read the pack: %w", err)
	}
	scanner := packfile.NewScanner(pack)
	if _, contents.count, err = scanner.Header(); err != nil {
		return contents, err
	}
	if contents.count > maxObjects {
		return contents, fetch.Permanent("it has more than %d objects: move the manifests to a smaller repository", maxObjects)
	}
	contents.bases = map[plumbing.Hash]bool{}
	left := r.MaxPack * maxInflation
	for range contents.count {
		header, err := scanner.NextObjectHeader()
		if err := cmp.Or(ctx.Err(), err); err != nil {
			return contents, err
		}
		if header.Type == plumbing.REFDeltaObject {
			contents.bases[header.Reference] = true
		}
		size, err := r.inflatedSize(scanner, header)
		if err != nil {
			return contents, err
		}
		if left -= size; left < 0 {
			return contents, fmt.Errorf("unpacked content: %w", &fetch.TooLargeError{Limit: r.MaxPack * maxInflation})
		}
	}
	return contents, nil
}

func (r *Reader) inflatedSize(scanner *packfile.Scanner, header *packfile.ObjectHeader) (int64, error) {
	tooLarge := fmt.Errorf("file in the commit: %w", &fetch.TooLargeError{Limit: r.MaxFile})
	if header.Length > r.MaxFile {
		return 0, tooLarge
	}
	var begin deltaHeader
	if _, _, err := scanner.NextObject(&begin); err != nil {
		return 0, err
	}
	if !header.Type.IsDelta() {
		return header.Length, nil
	}
	// A delta begins with the size of its base and the size of its result.
	_, n := binary.Uvarint(begin)
	if n <= 0 {
		return 0, packfile.ErrInvalidDelta
	}
	size, n := binary.Uvarint(begin[n:])
	if n <= 0 {
		return 0, packfile.ErrInvalidDelta
	}
	if size > uint64(r.MaxFile) { // #nosec G115 -- MaxFile is positive
		return 0, tooLarge
	}
	return int64(size), nil // #nosec G115 -- size is at most MaxFile
}

// deltaHeader retains the first bytes written to it, enough for two varints.
type deltaHeader []byte

func (b *deltaHeader) Write(data []byte) (int, error) {
	n := min(len(data), max(0, 2*binary.MaxVarintLen64-len(*b)))
	*b = append(*b, data[:n]...)
	return len(data), nil
}

// writeIndex writes the index of a pack, and returns the path that the pack must be renamed to and its number
// of distinct objects.
func writeIndex(dir string, pack io.ReadSeeker) (name string, distinct int64, err error) {
	if _, err := pack.Seek(0, io.SeekStart); err != nil {
		return "", 0, err
	}
	var entries idxfile.Writer
	parser, err := packfile.NewParser(packfile.NewScanner(pack), &entries)
	if err != nil {
		return "", 0, err
	}
	sum, err := parser.Parse()
	if err != nil {
		return "", 0, fmt.Errorf("read the pack: %w", err)
	}
	list, err := entries.Index()
	if err != nil {
		return "", 0, err
	}
	if distinct, err = list.Count(); err != nil {
		return "", 0, err
	}
	base := filepath.Join(dir, "pack-"+sum.String())
	file, err := os.OpenFile(base+".idx", os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600) // #nosec G304 -- the file is in the git cache
	if err != nil {
		return "", 0, err
	}
	_, err = idxfile.NewEncoder(file).Encode(list)
	return base + ".pack", distinct, errors.Join(err, file.Close())
}
