package provider

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/providertype"
)

const (
	// maxFingerprint is the limit of status.instances[].fingerprint.
	maxFingerprint = 2048
	secretPrefix   = "Secret/"
)

// Fingerprint describes the inputs of Hash one by one, so that ChangedInputs can name those that differ. It has the form
// "Secret/login=4711 authSecretRef=1f0c9a2e port=8d2b77c1": a digest of each field of the spec, and the version of each
// Secret, whose content it never covers. It is empty if it would be too long for the status.
func Fingerprint(uid string, spec *crawl.ProxySpec, secretVersions map[string]string) (string, error) {
	parts := []string{fieldDigest("port", strconv.Itoa(int(spec.Port)))}
	secret := func(name string) string { return secretPrefix + name + "=" + secretVersions[name] }

	if ref := spec.AuthSecretRef; ref != nil {
		parts = append(parts, fieldDigest("authSecretRef", ref.Name), secret(ref.Name))
	}

	switch c := spec.CloudInit; {
	case c == nil:
	case c.SecretRef != nil:
		parts = append(parts, fieldDigest("cloudInit.secretRef", c.SecretRef.Name+"/"+c.SecretRef.Key), secret(c.SecretRef.Name))
	default:
		// Inline user data can hold a password too, so guessing it from the digest must be slow.
		sealed, err := hashSecret(uid, []byte(c.UserData), nil)
		if err != nil {
			return "", err
		}

		parts = append(parts, fieldDigest("cloudInit.userData", sealed))
	}

	for name, block := range providertype.Blocks {
		fields, err := block.HashedFields(spec)
		if err != nil {
			return "", fmt.Errorf("read the fields of spec.%s: %w", name, err)
		}

		for field, value := range fields {
			parts = append(parts, fieldDigest(name+"."+field, string(value)))
		}
	}

	slices.Sort(parts)

	if fingerprint := strings.Join(parts, " "); len(fingerprint) <= maxFingerprint {
		return fingerprint, nil
	}

	return "", nil
}

// ChangedInputs names the inputs in which two results of Fingerprint differ, such as "spec.port" or "Secret login". It names
// none if either is empty.
func ChangedInputs(before, after string) (names []string) {
	if before == "" || after == "" {
		return nil
	}

	was := parseFingerprint(before)
	is := parseFingerprint(after)
	all := maps.Clone(was)
	maps.Copy(all, is)

	for _, input := range slices.Sorted(maps.Keys(all)) {
		secret, isSecret := strings.CutPrefix(input, secretPrefix)

		switch {
		case was[input] == is[input]:
		case !isSecret:
			names = append(names, "spec."+input)
		case was[input] != "" && is[input] != "": // otherwise only the reference to the Secret has changed
			names = append(names, "Secret "+secret)
		}
	}

	return names
}

func fieldDigest(field, value string) string {
	sum := sha256.Sum256([]byte(value))

	return fmt.Sprintf("%s=%x", field, sum[:4])
}

func parseFingerprint(fingerprint string) map[string]string {
	inputs := map[string]string{}

	for part := range strings.FieldsSeq(fingerprint) {
		name, value, _ := strings.Cut(part, "=")
		inputs[name] = value
	}

	return inputs
}
