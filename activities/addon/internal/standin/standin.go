// Package standin recognizes stand-ins: text that git stores in place of a file's real content, namely SOPS
// ciphertext and Git LFS pointers. Applying a stand-in would overwrite real data.
package standin

import (
	"encoding/base64"
	"regexp"
	"slices"

	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/fetch"
)

// Kind is one kind of stand-in.
type Kind struct {
	Pattern *regexp.Regexp
	problem string
}

// The kinds of stand-in.
var (
	SOPS = Kind{
		regexp.MustCompile(`ENC\[AES256_GCM,`),
		"is encrypted with SOPS: set decryption.secretRef to a Secret with the age key; it applies to manifests, generator inputs and values files",
	}
	LFS = Kind{
		regexp.MustCompile(`version https://(git-lfs|hawser)\.github\.com/spec/v1\s+(ext-\S+ \S+\s+)*oid sha256:[0-9a-f]{64}`),
		"is a Git LFS pointer, and Fairlead does not fetch LFS content: commit the file itself",
	}
)

// sopsSecret is the Kubernetes kind of a custom resource that a controller decrypts in the cluster, so its
// ciphertext is applied as is.
const sopsSecret = "SopsSecret"

var hasSopsSecret = regexp.MustCompile(`kind"?:\s*["']?` + sopsSecret)

// Err returns the permanent error for a file of this kind.
func (k Kind) Err(file string) error { return fetch.Permanent("%s %s", file, k.problem) }

// CheckFile rejects a file that contains a stand-in. It accepts SOPS ciphertext if the file has a SopsSecret.
func CheckFile(name string, data []byte) error {
	switch {
	case LFS.Pattern.Match(data):
		return LFS.Err(name)
	case SOPS.Pattern.Match(data) && !hasSopsSecret.Match(data):
		return SOPS.Err(name)
	}
	return nil
}

// Find searches rendered manifests, including their Helm hooks, and returns the first object that holds a
// stand-in, as text or in base64. It skips SopsSecrets and CRDs.
func Find(set manifest.Set) (holder manifest.Object, kind Kind, found bool) {
	objects := slices.Clone(set.Objects)
	for _, h := range set.Hooks {
		objects = append(objects, h.Object)
	}
	for _, o := range objects {
		if o.GetKind() == sopsSecret || manifest.IsDefinition(o.ID().GroupKind) {
			continue
		}
		for _, k := range []Kind{SOPS, LFS} {
			if k.within(o.Object) {
				return o, k, true
			}
		}
	}
	return manifest.Object{}, Kind{}, false
}

func (k Kind) within(value any) bool {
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
