package kvm

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"slices"
	"time"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/internal/pkg/text"
)

// stallTimeout cancels a download that has stopped making progress.
const stallTimeout = time.Minute

// open returns the image file. A URL is downloaded to an unlinked temporary file.
func (img image) open(ctx context.Context) (*os.File, error) {
	if img.File != "" {
		return os.Open(img.File)
	}
	file, err := os.CreateTemp("", "fairlead-image-")
	if err != nil {
		return nil, err
	}
	if err = os.Remove(file.Name()); err == nil {
		err = img.download(ctx, file)
	}
	if err != nil {
		_ = file.Close()
		return nil, fmt.Errorf("download: %w", err)
	}
	return file, nil
}

func (img image) download(ctx context.Context, to io.Writer) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := time.AfterFunc(stallTimeout, func() { cancel(fmt.Errorf("no progress for %s", stallTimeout)) })
	defer stalled.Stop()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, img.URL, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	// A signed URL is a secret, and the server may echo it, so errors have neither the URL nor the server's text.
	if err != nil {
		return cmp.Or(context.Cause(ctx), text.SafeHTTPError(err))
	}
	defer func() { _ = resp.Body.Close() }()
	status := fmt.Sprint(resp.StatusCode, " ", http.StatusText(resp.StatusCode))
	if slices.Contains([]int{http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusGone}, resp.StatusCode) {
		return fmt.Errorf("%s returned %s: %w", req.URL.Host, status, provider.ErrPermanent)
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s returned %s", req.URL.Host, status)
	}
	_, err = io.Copy(to, &progressReader{ctx: ctx, reader: resp.Body, action: "downloading image " + img.Name, total: resp.ContentLength, stalled: stalled})
	return err
}

// verify checks the digest and the format, and returns the size in bytes.
func (img image) verify(ctx context.Context, file io.ReaderAt) (int64, error) {
	hash := sha256.New()
	size, err := io.Copy(hash, &progressReader{ctx: ctx, reader: io.NewSectionReader(file, 0, math.MaxInt64), action: "verifying image " + img.Name})
	if err != nil {
		return 0, err
	}
	if sum := hex.EncodeToString(hash.Sum(nil)); sum != img.SHA256 {
		return 0, fmt.Errorf("SHA-256 is %s, expected %s: %w", sum, img.SHA256, provider.ErrPermanent)
	}
	var header [16]byte // magic, version, offset of the backing file name
	if _, err := file.ReadAt(header[:], 0); err != nil || string(header[:4]) != "QFI\xfb" || binary.BigEndian.Uint64(header[8:]) != 0 {
		return 0, fmt.Errorf("not a standalone qcow2 image; convert it with qemu-img convert -O qcow2: %w", provider.ErrPermanent)
	}
	return size, nil
}

// progressReader reports how much has been read, and fails once ctx is done.
type progressReader struct {
	ctx     context.Context
	reader  io.Reader
	action  string
	total   int64       // not positive if unknown
	stalled *time.Timer // optional; reset on each read

	read, nextReport int64
}

func (p *progressReader) Read(b []byte) (int, error) {
	if err := p.ctx.Err(); err != nil {
		return 0, err
	}
	if p.stalled != nil {
		p.stalled.Reset(stallTimeout)
	}
	if p.read >= p.nextReport {
		p.nextReport = p.read + 16<<20
		message := fmt.Sprintf("%s: %d", p.action, p.read>>20)
		if p.total > 0 {
			message += fmt.Sprintf(" of %d", p.total>>20)
		}
		provider.ReportProgress(p.ctx, message+" MiB")
	}
	n, err := p.reader.Read(b)
	p.read += int64(n)
	return n, err
}
