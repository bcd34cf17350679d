package folder

import (
	"encoding/base64"
	"regexp"
	"slices"
	"strings"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/pkg/fetch"
)

// This file recognizes stand-ins: text that git stores in place of a file's real content, namely SOPS ciphertext and
// Git LFS pointers. Applying a stand-in would overwrite real data.

// StandInKind is one kind of stand-in.
type StandInKind struct {
	Pattern *regexp.Regexp
	problem string
}

// The kinds of stand-in.
var (
	SOPS = StandInKind{
		regexp.MustCompile(`ENC\[AES256_GCM,`),
		"is encrypted with SOPS: set decryption.secretRef to a Secret with the age key, or decryption.keyService; it applies to manifests, the data of their Secrets, generator inputs and values files",
	}
	LFS = StandInKind{
		regexp.MustCompile(`version https://(git-lfs|hawser)\.github\.com/spec/v1\s+(ext-\S+ \S+\s+)*oid sha256:[0-9a-f]{64}`),
		"is a Git LFS pointer, and Fairlead does not fetch LFS content: commit the file itself",
	}
)

// sopsSecret is the Kubernetes kind of a custom resource that a controller decrypts in the cluster, so its
// ciphertext is applied as is.
const sopsSecret = "SopsSecret"

// decryptKey is the annotation that makes Flux leave an object encrypted when its value is "disabled".
const decryptKey = "kustomize.toolkit.fluxcd.io/decrypt"

var (
	hasSopsSecret      = regexp.MustCompile(`kind"?:\s*["']?` + sopsSecret)
	disablesDecryption = regexp.MustCompile(regexp.QuoteMeta(decryptKey) + `["']?:\s*["']?(?i:disabled)`)
)

// HasSopsSecret reports whether a file has a SopsSecret.
func HasSopsSecret(data []byte) bool { return hasSopsSecret.Match(data) }

// DisablesDecryption reports whether a file has an object whose annotation turns off decryption.
func DisablesDecryption(data []byte) bool { return disablesDecryption.Match(data) }

// StaysEncrypted reports whether an object is applied with its ciphertext.
func StaysEncrypted(o manifest.Object) bool {
	return o.GetKind() == sopsSecret || strings.EqualFold(o.GetAnnotations()[decryptKey], "disabled")
}

// Err returns the permanent error for a file of this kind.
func (k StandInKind) Err(file string) error { return fetch.Permanent("%s %s", file, k.problem) }

// RejectStandIns rejects a file that contains a stand-in. It accepts SOPS ciphertext if the file has an object
// that stays encrypted.
func RejectStandIns(name string, data []byte) error {
	switch {
	case LFS.Pattern.Match(data):
		return LFS.Err(name)
	case SOPS.Pattern.Match(data) && !HasSopsSecret(data) && !DisablesDecryption(data):
		return SOPS.Err(name)
	}
	return nil
}

// FindStandIn searches rendered manifests, including their Helm hooks, and returns the first object that holds a
// stand-in, as text or in base64. It skips CRDs and the objects that stay encrypted.
func FindStandIn(set manifest.Set) (holder manifest.Object, kind StandInKind, found bool) {
	objects := slices.Clone(set.Objects)
	for _, h := range set.Hooks {
		objects = append(objects, h.Object)
	}
	for _, o := range objects {
		if StaysEncrypted(o) || manifest.IsDefinition(o.ID().GroupKind) {
			continue
		}

		for _, k := range []StandInKind{SOPS, LFS} {
			if k.within(o.Object) {
				return o, k, true
			}
		}
	}

	return manifest.Object{}, StandInKind{}, false
}

func (k StandInKind) within(value any) bool {
	switch v := value.(type) {
	case map[string]any:
		for _, child := range v {
			if k.within(child) {
				return true
			}
		}
	case []any:
		return slices.ContainsFunc(v, k.within)
	case string:
		data, err := base64.StdEncoding.DecodeString(v)
		return k.Pattern.MatchString(v) || err == nil && k.Pattern.Match(data)
	}
	return false
}
