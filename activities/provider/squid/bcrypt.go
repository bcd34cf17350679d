package squid

import (
	"encoding/base64"
	"fmt"

	"golang.org/x/crypto/bcrypt"
	"golang.org/x/crypto/blowfish" //nolint:staticcheck // bcrypt is defined in terms of Blowfish.
)

// maxPassword is the number of bytes of a password that bcrypt uses.
const maxPassword = 72

var bcryptEncoding = base64.NewEncoding("./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789").WithPadding(base64.NoPadding)

// bcryptWithSalt is bcrypt.GenerateFromPassword with a given salt, which that package does not accept.
func bcryptWithSalt(password string, salt [16]byte) (string, error) {
	if len(password) > maxPassword {
		return "", bcrypt.ErrPasswordTooLong
	}
	key := []byte(password + "\x00")
	cipher, err := blowfish.NewSaltedCipher(key, salt[:])
	if err != nil {
		return "", err
	}
	for range 1 << bcrypt.DefaultCost {
		blowfish.ExpandKey(key, cipher)
		blowfish.ExpandKey(salt[:], cipher)
	}
	text := []byte("OrpheanBeholderScryDoubt")
	for i := 0; i < len(text); i += blowfish.BlockSize {
		for range 64 {
			cipher.Encrypt(text[i:], text[i:])
		}
	}
	// The format omits the last byte.
	return fmt.Sprintf("$2a$%02d$%s%s", bcrypt.DefaultCost, bcryptEncoding.EncodeToString(salt[:]), bcryptEncoding.EncodeToString(text[:len(text)-1])), nil
}
