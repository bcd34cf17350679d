// Package sops decrypts SOPS files with age identities or a key service, and verifies their MAC. It reads the
// YAML, JSON, dotenv, INI and binary formats. Errors never contain plaintext.
package sops

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"

	"filippo.io/age"
)

// Placeholder replaces an encrypted string in the output of Redact.
const Placeholder = "<secret>"

var (
	identityForm = regexp.MustCompile(`AGE-SECRET-KEY-[-0-9A-Z]+`)
	// The markers match the metadata that sops adds to each format. They distinguish an encrypted file from one
	// that merely quotes ciphertext.
	treeMarker   = regexp.MustCompile(`(?m)^sops:|^\s*\{[\s\S]*"sops"\s*:\s*\{`)
	dotenvMarker = regexp.MustCompile(`(?m)^sops_mac=ENC\[`)
	iniMarker    = regexp.MustCompile(`(?m)^\[sops\]\r?$`)
)

// File is the plaintext of a file.
type File struct {
	// Data is what `sops decrypt` prints.
	Data []byte
	// Secrets are the decrypted values, for masking. They do not include comments, or a Kubernetes object's
	// apiVersion, kind, name and namespace.
	Secrets [][]byte
}

// ParseKeys reads the identities in text, such as the output of age-keygen.
func ParseKeys(text []byte) (Keys, error) {
	keys, err := age.ParseIdentities(bytes.NewReader(bytes.Join(KeyTexts(text), []byte("\n"))))
	if err != nil { // not wrapped, because it may quote a key
		return nil, errors.New("found no valid age identity (AGE-SECRET-KEY-…); PGP and cloud keys require decryption.keyService")
	}
	return Keys{identities(keys)}, nil
}

// KeyTexts returns the identities in text as they are written, for masking. A line may hold several, as in
// $SOPS_AGE_KEY.
func KeyTexts(text []byte) (all [][]byte) {
	for line := range bytes.Lines(text) {
		line, _, _ = bytes.Cut(line, []byte("#"))
		all = append(all, identityForm.FindAll(line, -1)...)
	}
	return all
}

// IsEncrypted reports whether data is a SOPS file.
func IsEncrypted(data []byte) bool {
	return bytes.Contains(data, []byte("ENC[AES256_GCM,")) && (dotenvMarker.Match(data) || iniMarker.Match(data) || treeMarker.Match(data))
}

// Decrypt decrypts a file for which IsEncrypted is true. sops stores an encrypted binary file as JSON, so the
// extension of name is used to tell it from a real JSON file.
func (k Keys) Decrypt(name string, data []byte) (File, error) {
	return k.DecryptAltered(name, data, func(secret string) string { return secret })
}

// DecryptAltered is like Decrypt, but File.Data has each secret string and number replaced by the result of alter.
func (k Keys) DecryptAltered(name string, data []byte, alter func(string) string) (File, error) {
	return (&decoder{keys: k, alter: alter}).file(name, data)
}

// Redact replaces each encrypted value with a placeholder of the same type, such as Placeholder for a string. It
// omits any document whose Kubernetes "kind" field is encrypted. Redact needs no key and verifies nothing.
func Redact(name string, data []byte) ([]byte, error) {
	file, err := (&decoder{redact: true}).file(name, data)
	return file.Data, err
}

func (d *decoder) file(name string, data []byte) (File, error) {
	var err error
	switch {
	case dotenvMarker.Match(data):
		data, err = d.lines(data, dotenv)
	case iniMarker.Match(data):
		data, err = d.lines(data, ini)
	default:
		data, err = d.tree(name, data)
	}
	if err != nil {
		return File{}, fmt.Errorf("decrypt %s with SOPS: %w", name, err)
	}
	return File{Data: data, Secrets: d.secrets}, nil
}
