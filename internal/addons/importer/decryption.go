package importer

import (
	"bytes"
	"context"
	"regexp"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

var sopsMAC = regexp.MustCompile(`mac"?\s*[:=]\s*["']?ENC\[`)

// keyKinds says which keys a set of SOPS files needs: an age identity, or a PGP or cloud key.
type keyKinds struct{ age, other bool }

func (k *keyKinds) observe(text []byte) {
	switch {
	case !sopsMAC.Match(text) || bytes.Contains(text, []byte("SopsSecret")):
	case bytes.Contains(text, []byte("BEGIN AGE ENCRYPTED FILE")):
		k.age = true
	default:
		k.other = true
	}
}

// setDecryption carries over the decryption of a Kustomization. Fairlead reads only age identities from a Secret,
// so any other key, and Flux's own identity, becomes the SOPS key service.
func (im *importer) setDecryption(ctx context.Context, a *app, d *addon) {
	if !a.decrypts() {
		return
	}
	secret := ref{kindSecret, a.namespace, a.object.stringAt("spec", "decryption", "secretRef", "name")}
	if secret.name == "" && d.inspected && d.keys == (keyKinds{}) {
		return
	}
	keys := im.keysOf(ctx, d, secret)
	d.Spec.Decryption = &addons.Decryption{KeyService: keys.other || secret.name == ""}
	if secret.name != "" && (keys.age || !keys.other) {
		d.Spec.Decryption.SecretRef = addons.DataRef{Name: secret.name, Namespace: secret.namespace}
	}
	if d.Spec.Decryption.KeyService {
		a.note("it decrypts through the SOPS key service; enable sops.keyService in Fairlead's chart, and give it Flux's key (docs/addons/sops-key-service.md)")
	}
}

// keysOf returns the kinds of key that d needs: those in Flux's Secret, or else those of its files.
func (im *importer) keysOf(ctx context.Context, d *addon, secret ref) (keys keyKinds) {
	for name := range im.secretData(ctx, secret) {
		isAge := strings.HasSuffix(name, ".agekey")
		keys.age, keys.other = keys.age || isAge, keys.other || !isAge
	}
	switch {
	case keys != keyKinds{}:
		// A file may have a cloud key that Flux reaches with its own identity.
		keys.other = keys.other || d.keys.other
		return keys
	case d.keys != keyKinds{}:
		return d.keys
	case d.isArtifact() && secret.name != "":
		// The other files of the input do not show which keys an artifact needs.
		im.remarkUnreadKey(secret)
		return keyKinds{}
	}
	return keyKinds{other: im.settings.keys.other && !im.settings.keys.age}
}

// secretData returns the entries of a Secret in the cluster, or nil if it cannot be read.
func (im *importer) secretData(ctx context.Context, secret ref) map[string]string {
	if im.live == nil || secret.name == "" {
		return nil
	}
	if err := im.live.readObject(ctx, secret); err != nil || im.live.objects[secret].Unstructured == nil {
		im.remarkUnreadKey(secret)
		return nil
	}
	return dataOf(im.live.objects[secret])
}

func (im *importer) remarkUnreadKey(secret ref) {
	im.remarks = appendNew(im.remarks, secret.String()+" was not read; if it has no age identity, replace decryption.secretRef with keyService: true")
}
