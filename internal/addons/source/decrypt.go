package source

import (
	"bytes"
	"encoding/base64"
	"maps"
	"path"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/konfig"

	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/sops"
	"example.com/fairlead/internal/pkg/fetch"
)

// decryptedDollar hides a dollar sign from substitution. It is valid in every style of YAML string.
const decryptedDollar = "Fairlead0Dollar"

// decrypt returns the plaintext of a SOPS file, or placeholders if there are no keys and p.in.redact is set. It
// returns any other file unchanged. Without spec.decryption it decrypts nothing, and a later stage rejects the
// ciphertext.
func (p *pipeline) decrypt(name string, data []byte) (plain []byte, secrets [][]byte, err error) {
	if p.decrypted == nil {
		p.decrypted = map[string][]byte{}
	}
	plain, secrets, err = p.decryptWith(name, data, func(value string) string {
		if strings.Contains(value, nextLine) {
			p.reportAltered(name, "%s: a decrypted value has U+0085, and may not arrive unchanged: store it in base64", name)
		}
		p.decrypted[value] = nil
		return value
	})
	if err == nil && !bytes.Equal(plain, data) {
		p.decrypted[string(plain)] = data
	}
	return plain, secrets, err
}

// decryptValues decrypts a values file. If `substitutes` is set, the dollar signs of decrypted values become
// decryptedDollar, and the caller restores them after substitution.
func (p *pipeline) decryptValues(name string, data []byte, substitutes bool) ([]byte, error) {
	plain, _, err := p.decryptWith(name, data, func(value string) string {
		if !substitutes || p.in.legacy {
			return value
		}
		if p.namesVariable(value) {
			p.warn("%s: a decrypted value names a variable, and is not substituted: move it to an unencrypted value", name)
		}
		return strings.ReplaceAll(value, "$", decryptedDollar)
	})
	return plain, err
}

// decryptWith is decrypt, with each decrypted value replaced by the result of edit.
func (p *pipeline) decryptWith(name string, data []byte, edit func(string) string) (plain []byte, secrets [][]byte, err error) {
	p.public = append(p.public, data)
	if p.spec.Decryption == nil || !sops.IsEncrypted(data) || folder.HasSopsSecret(data) || folder.DisablesDecryption(data) && !p.in.legacy {
		return data, nil, nil
	}

	p.recordCiphertext(name, data)

	if p.in.keys == nil && p.in.redact != nil {
		p.in.redact(name, data)
		plain, err = sops.Redact(name, data)
		return plain, nil, err
	}
	alter := p.alter
	if slices.Contains(konfig.RecognizedKustomizationFileNames(), path.Base(name)) {
		alter = nil // an altered kustomization would fetch from other hosts
	}
	file, err := p.in.keys.DecryptAltered(name, data, func(value string) string { return edit(alter.Text(value)) })
	if fetch.HasClass(err) { // from the key service
		return nil, nil, err
	}
	if err != nil {
		return nil, nil, fetch.Permanent("%w", err)
	}
	p.hasSecrets = true
	p.addSecrets(file.Secrets...)
	return file.Data, maskable(file.Secrets), nil
}

func (p *pipeline) recordCiphertext(name string, data []byte) {
	if p.encrypted == nil {
		p.encrypted = map[string]string{}
	}

	p.encrypted[name] = unkeyedHash(data)
	p.encryptedOrder = append(p.encryptedOrder, p.encrypted[name])
}

// decryptSecrets does what Flux does to the data of the folder's Secrets: it decrypts the entries that are SOPS
// files, and gives decrypted files the format that their key names.
func (p *pipeline) decryptSecrets() error {
	for _, o := range p.folder.Objects {
		if p.spec.Decryption == nil || !isSecret(o) || folder.StaysEncrypted(o) {
			continue
		}
		entries, _ := o.Object["data"].(map[string]any)
		for _, key := range slices.Sorted(maps.Keys(entries)) {
			encoded, _ := entries[key].(string)
			content, _ := base64.StdEncoding.DecodeString(encoded) // the API server rejects invalid base64
			plain, err := p.decryptEntry(o.ID().String()+", key "+key, key, content)
			if err != nil {
				return err
			}
			if !bytes.Equal(plain, content) {
				entries[key], p.folder.Text = base64.StdEncoding.EncodeToString(plain), nil
			}
		}
	}
	return nil
}

func (p *pipeline) decryptEntry(place, key string, content []byte) (_ []byte, err error) {
	embedded := sops.IsEncrypted(content)
	if embedded {
		content, _, err = p.decrypt(place, content)
	}
	ciphertext := p.decrypted[string(content)]
	if err != nil || ciphertext == nil || p.in.legacy && !embedded {
		return content, err
	}
	content, ok := sops.ForKey(key, ciphertext, content)
	if !ok {
		p.warn("%s keeps the format of its SOPS file, whereas Flux converts it: encrypt a file in the key's format", place)
	}
	return content, nil
}
