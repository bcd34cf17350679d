package folder

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"
)

// maxReads and maxBytes limit one render. A file counts each time it is read, because kustomize holds each copy
// in memory. maxLinks limits the symlinks that are followed to resolve one path.
const (
	maxReads = 5_000
	maxBytes = 16 << 20
	maxLinks = 40
)

var errOutside = errors.New("it is outside of the repository")

// tree reads a repository for one render. It enforces the limits above, and rejects symlinks that lead outside the
// repository.
type tree struct {
	ctx   context.Context // stored, because kustomize's file system methods take no context
	files fs.FS
	// mount is the directory in kustomize's virtual file system at which the repository appears.
	mount   string
	decrypt func(name string, data []byte) ([]byte, [][]byte, error)
	read    map[string][]byte
	// decrypted collects the plaintext secret values that the decrypt function returned.
	decrypted [][]byte
	// valuesFiles is Options.ValuesFiles.
	valuesFiles []string
	*usage
}

// usage counts the files and bytes read. If a render reads several trees, they share these counters.
type usage struct{ reads, bytes int }

func newTree(ctx context.Context, files fs.FS) *tree {
	return &tree{ctx: ctx, files: files, mount: mount, read: map[string][]byte{}, usage: &usage{}}
}

// resolve follows symlinks and returns the canonical path of name.
func (t *tree) resolve(name string) (string, fs.FileInfo, error) {
	if path.IsAbs(name) {
		return "", nil, fmt.Errorf("%s: %w", name, errOutside)
	}
	at, links := ".", 0
	rest := strings.Split(name, "/")
	for len(rest) > 0 {
		next := path.Join(at, rest[0])
		rest = rest[1:]
		if !fs.ValidPath(next) {
			return "", nil, fmt.Errorf("%s: %w", name, errOutside)
		}
		info, err := fs.Lstat(t.files, next)
		if err != nil {
			return "", nil, err
		}
		if info.Mode()&fs.ModeSymlink == 0 {
			at = next
			continue
		}
		target, err := fs.ReadLink(t.files, next)
		if err != nil {
			return "", nil, err
		}
		if path.IsAbs(target) {
			return "", nil, fmt.Errorf("%s: the link %s leads to %s: %w", name, next, target, errOutside)
		}
		if links++; links > maxLinks {
			return "", nil, fmt.Errorf("%s: the path follows more than %d symbolic links", name, maxLinks)
		}
		rest = append(strings.Split(target, "/"), rest...)
	}
	info, err := fs.Lstat(t.files, at)
	return at, info, err
}

func (t *tree) file(name string) ([]byte, error) {
	if err := t.ctx.Err(); err != nil {
		return nil, err
	}
	at, info, err := t.resolve(name)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", name)
	}
	if t.reads++; t.reads > maxReads {
		return nil, fmt.Errorf("%s exceeds the limit of %d files per render; split the folder", name, maxReads)
	}
	errSize := fmt.Errorf("%s exceeds the size limit: a folder may read %d MiB, split it", name, maxBytes>>20)
	if info.Size() > int64(maxBytes-t.bytes) {
		return nil, errSize // fail early, without reading the file
	}
	data, known := t.read[at]
	if !known {
		if data, err = t.load(at); err != nil {
			return nil, err
		}
		t.read[at] = data
	}
	if t.bytes += len(data); t.bytes > maxBytes {
		return nil, errSize
	}
	return data, nil
}

func (t *tree) load(name string) ([]byte, error) {
	file, err := t.files.Open(name)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(file, maxBytes+1))
	if err = errors.Join(err, file.Close()); err != nil || t.decrypt == nil {
		return data, err
	}
	data, secrets, err := t.decrypt(name, data)
	if err != nil {
		return nil, fatalError{err}
	}
	t.decrypted = append(t.decrypted, secrets...)
	return data, nil
}

// fatalError marks a read error that must stop the build. After any other error, kustomize retries the path as
// a folder.
type fatalError struct{ error }

func (e fatalError) Unwrap() error { return e.error }

// peek reads a file without adding it to the usage counters. It is for files that the build reads again later,
// which would otherwise count twice. peek still fails if the file would exceed a limit.
func (t *tree) peek(name string) ([]byte, error) {
	data, err := t.file(name)
	if err == nil {
		t.reads, t.bytes = t.reads-1, t.bytes-len(data)
	}
	return data, err
}

// list returns the sorted names in a folder.
func (t *tree) list(dir string) ([]string, error) {
	entries, err := fs.ReadDir(t.files, dir)
	if err != nil {
		return nil, err
	}
	names := make([]string, 0, len(entries))
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names, nil
}
