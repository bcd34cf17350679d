package git

import (
	"bufio"
	"compress/zlib"
	"crypto"
	"encoding/binary"
	"errors"
	"io"
	"os"

	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/hash"
)

// countOffset is the position of the object count in a pack's header.
const countOffset = 8

// fixThinPack makes a thin pack self-contained, like git index-pack --fix-thin. In a thin pack, the server leaves
// out the delta bases that the clone already has. fixThinPack appends them from the clone, and updates
// contents.count.
func (c *clone) fixThinPack(pack *os.File, contents *packContents) error {
	if c.isEmpty() || len(contents.bases) == 0 {
		return nil
	}
	if _, err := pack.Seek(-hash.Size, io.SeekEnd); err != nil {
		return err
	}
	out := bufio.NewWriter(pack)
	compressor := zlib.NewWriter(out)
	for id := range contents.bases {
		base, err := c.objects.EncodedObject(plumbing.AnyObject, id)
		if errors.Is(err, plumbing.ErrObjectNotFound) {
			continue // the base must be in the pack itself; if it is not, indexing fails later
		}
		if err != nil {
			return err
		}
		if err := appendObject(out, compressor, base); err != nil {
			return err
		}
		contents.count++
	}
	_, err := pack.WriteAt(binary.BigEndian.AppendUint32(nil, contents.count), countOffset)
	if err := errors.Join(err, out.Flush()); err != nil {
		return err
	}
	return appendChecksum(pack)
}

func appendObject(out *bufio.Writer, compressor *zlib.Writer, o plumbing.EncodedObject) error {
	// The first byte holds the type and four bits of the size. The other bits follow as a varint.
	size := uint64(o.Size())                             // #nosec G115 -- not negative
	header := []byte{byte(o.Type())<<4 | byte(size&0xf)} // #nosec G115 -- a type has three bits
	if size >>= 4; size > 0 {
		header[0] |= 0x80
		header = binary.AppendUvarint(header, size)
	}
	if _, err := out.Write(header); err != nil {
		return err
	}
	content, err := o.Reader()
	if err != nil {
		return err
	}
	compressor.Reset(out)
	_, err = io.Copy(compressor, content)
	return errors.Join(err, compressor.Close(), content.Close())
}

// appendChecksum writes the pack's trailing checksum at the file's current position.
func appendChecksum(pack *os.File) error {
	end, err := pack.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	sum := hash.New(crypto.SHA1)
	if _, err := io.Copy(sum, io.NewSectionReader(pack, 0, end)); err != nil {
		return err
	}
	_, err = pack.Write(sum.Sum(nil))
	return err
}
