package backup

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"filippo.io/age"
	"filippo.io/age/armor"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/fileutil"
)

const (
	formatName    = "fairlead-backup"
	formatVersion = 1
	ageMagic      = "age-encryption.org/"
	gzipMagic     = "\x1f\x8b"
	// defaultMaxSize bounds the decompressed file, in MiB. A restore holds all of it in memory.
	defaultMaxSize = 512
	// valuesPerMiB bounds the JSON values for each MiB of that limit, because a short one takes far more memory than text.
	valuesPerMiB = 40_000
)

// file is a backup. It is stored as gzipped JSON, so gzip's checksum and length field reveal any damage.
type file struct {
	header
	Created   time.Time `json:"created"`
	ClusterID string    `json:"clusterID"`
	// SystemNamespace is the namespace in which Fairlead stores the add-ons' release histories.
	SystemNamespace string    `json:"systemNamespace"`
	Objects         []*object `json:"objects"`
	// Cooldowns is nil if they could not be read from the API, and empty if there were none.
	Cooldowns []proxyCooldowns `json:"cooldowns"`
	// Bans holds the bans of the last 7 days by exit address. Version 0.4.0 did not save them.
	Bans []client.AddressBan `json:"bans,omitempty"`
	// Timeline holds the entries of each timeline.Store by its name. Version 0.3.0 saved neither it nor Usage.
	Timeline map[string][]*client.Activity `json:"timeline,omitempty"`
	Usage    []client.UsageRow             `json:"usage,omitempty"`
	// Server is set in a backup of `fairlead server`. Version 0.5.0 did not save it.
	Server *serverState `json:"server,omitempty"`

	// id is a digest of the content. It is set when the file is read.
	id string
	// credentials holds the generated tokens and CA once a restore has moved them out of Objects.
	credentials []*object
	// commits holds the commit that each GitSync had synced, even if the GitSync is not selected.
	commits map[string]string
	// only holds what --only names, or is nil. A part, such as the timeline, has an id without a kind.
	only map[id]bool
}

type header struct {
	Format  string `json:"format"`
	Version int    `json:"version"`
}

type object = unstructured.Unstructured

// proxyCooldowns holds the cooldowns of one proxy. They apply only while the proxy has the same Host and Port.
type proxyCooldowns struct {
	Namespace string            `json:"namespace"`
	Name      string            `json:"name"`
	Host      string            `json:"host"`
	Port      int               `json:"port"`
	Cooldowns []client.Cooldown `json:"cooldowns"`
}

// write replaces path atomically, with mode 0600.
func (f *file) write(path string, recipients []age.Recipient) error {
	return fileutil.StreamAtomic(path, 0o600, func(w io.Writer) error { return f.encode(w, recipients) })
}

func (f *file) encode(w io.Writer, recipients []age.Recipient) error {
	if len(recipients) > 0 {
		encrypted, err := age.Encrypt(w, recipients...)
		if err != nil {
			return err
		}
		return errors.Join(f.encode(encrypted, nil), encrypted.Close())
	}
	compressed := gzip.NewWriter(w)
	return errors.Join(json.NewEncoder(compressed).Encode(f), compressed.Close())
}

// decode reads and validates a whole backup of at most maxSize MiB.
func decode(r io.Reader, identities []age.Identity, maxSize uint32) (*file, error) {
	data, err := unpack(bufio.NewReader(r), identities, maxSize)
	if err != nil {
		return nil, err
	}
	f := &file{id: fmt.Sprintf("%.8x", sha256.Sum256(data))}
	switch {
	case json.Unmarshal(data, &f.header) != nil || f.Format != formatName:
		return nil, errNotBackup
	case f.Version != formatVersion:
		return nil, fmt.Errorf("the backup has format version %d, but this release reads version %d; use the release that wrote it", f.Version, formatVersion)
	}
	if err := json.Unmarshal(data, f); err != nil {
		return nil, damaged(err)
	}
	return f, f.validate()
}

var errNotBackup = errors.New("not a Fairlead backup: expected the gzipped or age-encrypted file that `fairlead backup` wrote")

func damaged(cause error) error { return fmt.Errorf("the backup is truncated or damaged: %w", cause) }

// unpack decrypts and decompresses r to its end, which verifies the checksums.
func unpack(r *bufio.Reader, identities []age.Identity, maxSize uint32) ([]byte, error) {
	start, err := r.Peek(len(armor.Header))
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, err
	case len(start) == 0:
		return nil, damaged(errors.New("the file is empty"))
	case bytes.HasPrefix(start, []byte(armor.Header)):
		return decrypt(armor.NewReader(r), identities, maxSize)
	case bytes.HasPrefix(start, []byte(ageMagic)):
		return decrypt(r, identities, maxSize)
	case !bytes.HasPrefix(start, []byte(gzipMagic)):
		return nil, errNotBackup
	}

	// The first pass stores only the compressed bytes, so a small file that expands past the limit takes no memory.
	var compressed, plain bytes.Buffer

	var values valueCounter

	size, err := decompress(&values, io.TeeReader(r, &compressed), maxSize)
	if err != nil {
		return nil, err
	}

	if limit := valueCounter(maxSize) * valuesPerMiB; values > limit {
		return nil, fmt.Errorf("the backup exceeds the limit of %d values; if it really is that large, raise --%s", limit, flagMaxSize)
	}

	plain.Grow(int(size) + bytes.MinRead)
	_, err = decompress(&plain, &compressed, maxSize)

	return plain.Bytes(), err
}

// valueCounter estimates the values in the JSON that is written to it. It also counts the punctuation in strings.
type valueCounter int64

// Write implements io.Writer.
func (c *valueCounter) Write(text []byte) (int, error) {
	for _, opener := range []string{",", "[", "{"} {
		*c += valueCounter(bytes.Count(text, []byte(opener)))
	}

	return len(text), nil
}

// decompress copies at most maxSize MiB of gzipped data, and returns their size in bytes.
func decompress(to io.Writer, from io.Reader, maxSize uint32) (int64, error) {
	plain, err := gzip.NewReader(from)
	if err != nil {
		return 0, damaged(err)
	}

	limit := int64(maxSize) << 20

	size, err := io.Copy(to, io.LimitReader(plain, limit+1))
	if err != nil {
		return 0, damaged(err)
	}

	if size > limit {
		return 0, fmt.Errorf("the backup expands to more than the limit of %d MiB; if it really is that large, raise --%s", maxSize, flagMaxSize)
	}

	return size, nil
}

func decrypt(r io.Reader, identities []age.Identity, maxSize uint32) ([]byte, error) {
	if len(identities) == 0 {
		return nil, errors.New("the backup is encrypted; pass --" + flagIdentity)
	}
	plain, err := age.Decrypt(r, identities...)
	if _, ok := errors.AsType[*age.NoIdentityMatchError](err); ok {
		return nil, errors.New("no key in --" + flagIdentity + " decrypts the backup")
	}
	if err != nil {
		return nil, damaged(err)
	}

	// Reading the first byte authenticates the first chunk.
	buffered := bufio.NewReader(plain)
	if _, err := buffered.Peek(1); err != nil {
		return nil, damaged(err)
	}

	return unpack(buffered, nil, maxSize)
}

func (f *file) validate() error {
	if f.ClusterID == "" {
		return damaged(errors.New("it has no cluster ID"))
	}
	for i, o := range f.Objects {
		if o == nil || o.GetName() == "" || !slices.Contains(restoreOrder, o.GroupVersionKind()) {
			return damaged(fmt.Errorf("object %d has no name or is not of a kind that Fairlead restores", i+1))
		}
	}
	return f.Server.validate()
}
