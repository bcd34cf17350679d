package sops

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	dataKeyBytes = 32
	typeComment  = "comment"
)

var (
	valueForm = regexp.MustCompile(`^ENC\[AES256_GCM,data:([^,]*),iv:([^,]+),tag:([^,]+),type:(\w+)\]$`)

	errMAC = errors.New("MAC mismatch: the file was changed without sops; restore it, or edit it with sops")

	placeholders = map[string]string{"int": "0", "float": "0", "bool": "False", "time": "1970-01-01T00:00:00Z", typeComment: ""}

	// publicPaths are the fields that identify an object. Their values are not treated as secrets even if they
	// were encrypted, because masking them would garble every message.
	publicPaths = []string{"apiVersion:", "kind:", "metadata:name:", "metadata:namespace:"}
)

// metadata holds the sops section of a file. Whatever the file's format, nested keys are flattened as sops does
// for dotenv files, as in age__list_0__map_enc.
type metadata map[string]string

// decoder decrypts the values of one file. The values must be visited in file order, because the MAC is a running
// hash of them.
type decoder struct {
	keys    Keys
	redact  bool
	alter   func(string) string
	secrets [][]byte
	isJSON  bool
	// hasRetypedComment makes the MAC fail.
	hasRetypedComment bool

	meta  metadata
	rule  rule
	block cipher.Block
	mac   hash.Hash
}

// begin starts the MAC and decrypts the data key, the AES key that encrypts the file's values. The key is not
// needed if d.redact is set, because encrypted values are then replaced with placeholders.
func (d *decoder) begin(meta metadata) error {
	d.meta, d.mac = meta, sha512.New()
	if d.onlyEncrypted() {
		seed := sha256.Sum256([]byte("sops"))
		_, _ = d.mac.Write(seed[:]) // writing to a hash never fails
	}
	if d.redact {
		return nil
	}

	var err error

	d.rule, err = meta.rule()
	if err != nil {
		return err
	}

	key, err := d.keys.dataKey(meta)
	if err == nil {
		d.block, err = aes.NewCipher(key)
	}
	return err
}

func (d *decoder) onlyEncrypted() bool {
	return strings.EqualFold(d.meta["mac_only_encrypted"], "true")
}

// value returns the plaintext and type of a value, and adds it to the MAC. The type is empty if text is not encrypted.
func (d *decoder) value(at position, text string) (plain, kind string, err error) {
	// sops leaves null and the empty string as they are.
	encrypted := valueForm.MatchString(text)
	if !d.redact {
		encrypted = text != "" && d.rule.encrypts(at)
	}

	if !encrypted {
		if !d.onlyEncrypted() {
			_, _ = io.WriteString(d.mac, text)
		}
		return text, "", nil
	}

	context := strings.Join(at.path, ":") + ":"
	plain, kind, ok := d.open(text, context)

	switch {
	case kind == "":
		return "", "", fmt.Errorf("the value of %s is not encrypted, although the file's %s requires that: it was changed without sops", at, d.rule.name)
	case !ok:
		return "", "", fmt.Errorf("the value of %s was changed or moved without sops", at)
	case kind == typeComment: // not covered by the MAC
		return plain, kind, nil
	}

	// The MAC does not cover the type, so a type must not alter the text, as int would "0123".
	if value, err := typed(plain, kind); err != nil || canonical(value) != plain {
		return "", "", typeError(at, kind)
	}

	_, _ = io.WriteString(d.mac, plain)
	if !d.redact && !slices.Contains(publicPaths, context) {
		d.secrets = append(d.secrets, []byte(plain))
		if kind != "time" {
			plain = d.alter(plain)
		}
	}
	return plain, kind, nil
}

// comment decrypts a comment. sops binds the ciphertext to a path in the document, which may be the given path or
// one of its parents, so each is tried. It returns text unchanged if it cannot be decrypted.
func (d *decoder) comment(path []string, text string) string {
	for n := len(path); n >= 0; n-- {
		if plain, _, ok := d.open(text, strings.Join(path[:n], ":")+":"); ok {
			return plain
		}
	}
	return text
}

// open decrypts one ENC[…] value. `context` is the AES-GCM additional data, which is normally the value's path.
// When decrypting the file's stored MAC, it is the file's modification time.
func (d *decoder) open(text, context string) (plain, kind string, ok bool) {
	m := valueForm.FindStringSubmatch(text)
	if m == nil {
		return "", "", false
	}
	if kind = m[4]; d.redact {
		if plain, typed := placeholders[kind]; typed {
			return plain, kind, true
		}
		return Placeholder, kind, true
	}
	data, dataErr := base64.StdEncoding.DecodeString(m[1])
	nonce, nonceErr := base64.StdEncoding.DecodeString(m[2])
	tag, tagErr := base64.StdEncoding.DecodeString(m[3])
	gcm, err := cipher.NewGCMWithNonceSize(d.block, len(nonce))
	if errors.Join(dataErr, nonceErr, tagErr, err) != nil {
		return "", kind, false
	}
	out, err := gcm.Open(nil, nonce, append(data, tag...), []byte(context))
	return string(out), kind, err == nil
}

// verify compares the MAC of the values read since the last call of begin with the MAC in the file's metadata.
func (d *decoder) verify() error {
	want, _, ok := d.open(d.meta["mac"], d.meta["lastmodified"])
	if !d.redact && (!ok || d.hasRetypedComment || want != fmt.Sprintf("%X", d.mac.Sum(nil))) {
		return errMAC
	}
	return nil
}

func typed(plain, kind string) (any, error) {
	switch kind {
	case "str", "bytes":
		return plain, nil
	case "int":
		return strconv.ParseInt(plain, 10, 64)
	case "float":
		return strconv.ParseFloat(plain, 64)
	case "bool":
		return strconv.ParseBool(plain)
	case "time":
		return time.Parse(time.RFC3339Nano, plain)
	}

	return nil, errors.ErrUnsupported
}

func typeError(at position, kind string) error {
	return fmt.Errorf("the value of %s is not of type %s", at, kind)
}

// commentError is for a value of type comment outside a list, where sops writes none.
func commentError(at position) error {
	return fmt.Errorf("the value of %s is a comment: the file was changed without sops", at)
}

// canonical returns a value in the form that sops uses to compute the MAC.
func canonical(value any) string {
	switch v := value.(type) {
	case nil:
		return ""
	case bool:
		return map[bool]string{true: "True", false: "False"}[v]
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	case time.Time:
		return v.Format(time.RFC3339Nano)
	}

	return fmt.Sprint(value)
}
