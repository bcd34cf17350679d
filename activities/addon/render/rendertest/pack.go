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

// Pack returns a reproducible .tgz archive. The files map holds the content of each file by its path, which is
// relative to folder in the archive.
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
