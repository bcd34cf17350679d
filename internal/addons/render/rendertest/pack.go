package rendertest

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io"
	"maps"
	"path"
	"slices"
	"testing"
)

// Pack returns a reproducible .tgz archive. `files` maps each file's path to its content. In the archive, all the
// paths are under the directory that `folder` names.
func Pack(tb testing.TB, folder string, files map[string]string) []byte {
	tb.Helper()
	var packed bytes.Buffer
	zipped := gzip.NewWriter(&packed)
	archive := tar.NewWriter(zipped)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		text := files[name]
		if err := archive.WriteHeader(&tar.Header{Name: path.Join(folder, name), Mode: 0o644, Size: int64(len(text))}); err != nil {
			tb.Fatal(err)
		}
		if _, err := io.WriteString(archive, text); err != nil {
			tb.Fatal(err)
		}
	}
	for _, c := range []io.Closer{archive, zipped} {
		if err := c.Close(); err != nil {
			tb.Fatal(err)
		}
	}
	return packed.Bytes()
}
