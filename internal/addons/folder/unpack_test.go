package folder_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/folder"
)

// tarOf returns a compressed archive whose files consist of zeros.
func tarOf(t *testing.T, entries ...tar.Header) []byte {
	t.Helper()

	var packed bytes.Buffer

	zipped, err := gzip.NewWriterLevel(&packed, gzip.BestSpeed)
	archive := tar.NewWriter(zipped)

	for _, header := range entries {
		err = errors.Join(err, archive.WriteHeader(&header))
		_, writeErr := archive.Write(make([]byte, header.Size))
		err = errors.Join(err, writeErr)
	}

	if err := errors.Join(err, archive.Close(), zipped.Close()); err != nil {
		t.Fatal(err)
	}

	return packed.Bytes()
}

// numbered returns n entries of one type.
func numbered(n int, kind byte) (entries []tar.Header) {
	for i := range n {
		entries = append(entries, tar.Header{Name: fmt.Sprint(i), Typeflag: kind})
	}

	return entries
}

func TestUnpackReadsFilesAndFolders(t *testing.T) {
	files, err := folder.Unpack(bytes.NewReader(tarOf(t,
		tar.Header{Typeflag: tar.TypeXGlobalHeader, PAXRecords: map[string]string{"comment": "a commit"}},
		tar.Header{Name: "./", Typeflag: tar.TypeDir}, tar.Header{Name: "./empty/", Typeflag: tar.TypeDir},
		tar.Header{Name: "./a.yaml", Size: 1}, tar.Header{Name: "implied/b.yaml", Size: 16<<20 - 1},
	)))
	if err != nil {
		t.Fatal(err)
	}

	var got []string

	err = fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, err error) error {
		data, _ := fs.ReadFile(files, name) // a folder has no data
		got = append(got, fmt.Sprint(name, " ", len(data)))

		return err
	})

	if diff := cmp.Diff([]string{". 0", "a.yaml 1", "empty 0", "implied 0", "implied/b.yaml 16777215"}, got); diff != "" || err != nil {
		t.Errorf("error %v; files (-want +got):\n%s", err, diff)
	}
}

func TestUnpackRefusesWhatAFolderCannotHold(t *testing.T) {
	const link, outside, size = "is a link or a special file", "leads outside", "limit of 16 MiB"

	const both = `"a" is both a file and a folder`

	whole := tarOf(t, tar.Header{Name: "a", Size: 1 << 20})

	for name, test := range map[string]struct {
		archive []byte
		want    string
	}{
		"a symbolic link":       {tarOf(t, tar.Header{Name: "a", Typeflag: tar.TypeSymlink, Linkname: "b"}), link},
		"a hard link":           {tarOf(t, tar.Header{Name: "a", Typeflag: tar.TypeLink, Linkname: "b"}), link},
		"a pipe":                {tarOf(t, tar.Header{Name: "a", Typeflag: tar.TypeFifo}), link},
		"a parent folder":       {tarOf(t, tar.Header{Name: "a/../../b"}), outside},
		"an absolute path":      {tarOf(t, tar.Header{Name: "/a"}), outside},
		"a path below a file":   {tarOf(t, tar.Header{Name: "a"}, tar.Header{Name: "a/b/c.yaml"}), both},
		"a file over a path":    {tarOf(t, tar.Header{Name: "a/b/c.yaml"}, tar.Header{Name: "./a"}), both},
		"a folder over a file":  {tarOf(t, tar.Header{Name: "a"}, tar.Header{Name: "a/", Typeflag: tar.TypeDir}), both},
		"a large file":          {tarOf(t, tar.Header{Name: "a", Size: 16<<20 + 1}), size},
		"large files together":  {tarOf(t, tar.Header{Name: "a", Size: 16 << 20}, tar.Header{Name: "b", Size: 1}), size},
		"too many files":        {tarOf(t, numbered(5001, tar.TypeReg)...), "limit of 5000 files"},
		"too many folders":      {tarOf(t, numbered(5001, tar.TypeDir)...), "limit of 5000 folders"},
		"endless names":         {tarOf(t, slices.Repeat([]tar.Header{{Name: strings.Repeat("a", 1<<19)}}, 70)...), size},
		"a truncated archive":   {whole[:len(whole)/2], "unexpected EOF"},
		"a manifest as a layer": {[]byte("kind: ConfigMap\n"), "not compressed with gzip"},
	} {
		if _, err := folder.Unpack(bytes.NewReader(test.archive)); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: error = %v, want %q", name, err, test.want)
		}
	}
}
