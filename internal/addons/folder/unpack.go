package folder

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"testing/fstest"
)

// maxTarBytes bounds a decompressed archive. It has room for the headers and padding of maxReads files, and stops an
// archive that consists of long names.
const maxTarBytes = 2 * maxBytes

// maxFolders bounds the time of a walk, because fstest.MapFS scans all its entries to list one folder. A walk of 5,000
// folders with a file each takes about 2 s.
const maxFolders = maxReads

var errUnpackedSize = fmt.Errorf("it exceeds the limit of %d MiB when unpacked; split it", maxBytes>>20)

// Unpack reads a tar archive that is compressed with gzip into memory. All its files together must be within the limits of
// one render. It refuses links, special files, paths that leave the archive, and a path that is both a file and a folder.
func Unpack(archive io.Reader) (fs.FS, error) {
	decompressed, err := gzip.NewReader(archive)
	if err != nil {
		return nil, fmt.Errorf("it is not compressed with gzip: %w", err)
	}

	limited := &io.LimitedReader{R: decompressed, N: maxTarBytes}
	files, err := readTar(tar.NewReader(limited))

	// If the limit falls between two entries, the archive seems to end there without an error.
	if limited.N == 0 {
		return nil, errUnpackedSize
	}

	return files, err
}

func readTar(archive *tar.Reader) (fs.FS, error) {
	files := fstest.MapFS{}

	var (
		used    usage
		folders int
		paths   []string
	)

	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files, rejectFilesAsFolders(paths)
		}

		if err != nil {
			return nil, fmt.Errorf("it is not a tar archive: %w", err)
		}

		name := path.Clean(header.Name)

		switch {
		case header.Typeflag == tar.TypeXGlobalHeader: // git archive records its commit there
			continue
		case !fs.ValidPath(name):
			return nil, fmt.Errorf("the path %.200q leads outside of it", header.Name)
		case header.Typeflag == tar.TypeDir && folders == maxFolders:
			return nil, fmt.Errorf("it exceeds the limit of %d folders; split it", maxFolders)
		case header.Typeflag == tar.TypeDir:
			files[name] = &fstest.MapFile{Mode: fs.ModeDir}
			paths = append(paths, name+"/")
			folders++

			continue
		case header.Typeflag != tar.TypeReg:
			return nil, fmt.Errorf("%.200q is a link or a special file; replace it with a regular file", header.Name)
		case used.reads == maxReads:
			return nil, fmt.Errorf("it exceeds the limit of %d files; split it", maxReads)
		case header.Size > int64(maxBytes-used.bytes):
			return nil, errUnpackedSize
		}

		data := make([]byte, header.Size)
		if _, err := io.ReadFull(archive, data); err != nil {
			return nil, fmt.Errorf("read %.200q: %w", header.Name, err)
		}

		files[name] = &fstest.MapFile{Data: data}
		paths = append(paths, name)
		used.reads++
		used.bytes += len(data)
	}
}

// rejectFilesAsFolders returns an error if a file has the path of a folder, because one would hide the other. It sorts
// paths, in which a folder ends with a slash.
func rejectFilesAsFolders(paths []string) error {
	slices.Sort(paths)

	for _, name := range paths {
		i, _ := slices.BinarySearch(paths, name+"/")
		if i < len(paths) && strings.HasPrefix(paths[i], name+"/") {
			return fmt.Errorf("%.200q is both a file and a folder; remove one of them", name)
		}
	}

	return nil
}
