package render

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"helm.sh/helm/v3/pkg/chart/loader"
)

const (
	// maxArchive bounds a packaged chart, in bytes.
	maxArchive = 64 << 20
	// maxUnpacked bounds the files of a chart and its subcharts, in bytes. Helm's own limit would exceed a render's memory.
	maxUnpacked = 100 << 20
	// maxFiles bounds the files of a chart and its subcharts.
	maxFiles = 20_000
	// maxNested limits the nesting depth of archives, because an archive can contain itself.
	maxNested = 8
)

// ErrTooLarge means that a chart exceeds a size limit.
var ErrTooLarge = errors.New("the chart is too large")

// budget is the remaining allowance for unpacking a chart.
type budget struct {
	bytes int64
	files int
}

func newBudget() *budget { return &budget{bytes: maxUnpacked, files: maxFiles} }

func (b *budget) spend(size int64) error {
	b.bytes -= size
	b.files--
	if b.bytes < 0 {
		return fmt.Errorf("%w: it unpacks to more than %d bytes", ErrTooLarge, maxUnpacked)
	}
	if b.files < 0 {
		return fmt.Errorf("%w: it has more than %d files", ErrTooLarge, maxFiles)
	}
	return nil
}

// checkSize checks an archive and its nested archives before they are loaded.
func checkSize(data []byte) error {
	if len(data) > maxArchive {
		return fmt.Errorf("%w: the archive has more than %d bytes", ErrTooLarge, maxArchive)
	}
	return newBudget().walk(data, 0)
}

// checkFiles is checkSize for an unpacked chart.
func checkFiles(files []*loader.BufferedFile) error {
	b := newBudget()
	for _, f := range files {
		if err := b.spend(int64(len(f.Data))); err != nil {
			return err
		}
		if isSubchart(f.Name) {
			if err := b.walk(f.Data, 1); err != nil {
				return err
			}
		}
	}
	return nil
}

// walk counts an archive's files against the budget. It ignores a malformed archive, which Helm's loader
// reports later.
func (b *budget) walk(data []byte, depth int) error {
	if depth > maxNested {
		return fmt.Errorf("%w: archives are nested more than %d deep", ErrTooLarge, maxNested)
	}
	unzipped, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil
	}
	// Limit the whole stream, not just the file contents: an archive may consist entirely of tar headers.
	stream := &io.LimitedReader{R: unzipped, N: 2 * maxUnpacked}
	for files := tar.NewReader(stream); ; {
		header, err := files.Next()
		if stream.N <= 0 {
			return fmt.Errorf("%w: it unpacks to more than %d bytes", ErrTooLarge, maxUnpacked)
		}
		if err != nil {
			return nil
		}
		if err := b.spendEntry(files, header, depth); err != nil {
			return err
		}
	}
}

func (b *budget) spendEntry(files io.Reader, header *tar.Header, depth int) error {
	if err := b.spend(header.Size); err != nil {
		return err
	}
	if !isSubchart(strings.ReplaceAll(header.Name, `\`, "/")) || header.Size > loader.MaxDecompressedFileSize {
		return nil
	}
	nested, err := io.ReadAll(io.LimitReader(files, header.Size))
	if err != nil {
		return nil // Helm's loader reports a malformed archive
	}
	return b.walk(nested, depth+1)
}

// isSubchart reports whether name is a packaged subchart, which Helm unpacks.
func isSubchart(name string) bool {
	return path.Ext(name) == ".tgz" && path.Base(path.Dir(path.Clean(name))) == "charts"
}
