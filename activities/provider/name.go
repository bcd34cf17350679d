package provider

import (
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

var nameEncoding = base32.StdEncoding.WithPadding(base32.NoPadding)

// NamePrefix is the prefix of all instance names.
const NamePrefix = "proxy-"

// InstanceName derives an instance name from 80 bits of a hash of the Proxy's UID. It
// is valid as a pod name, a VM name and a DNS label.
func InstanceName(uid string) string {
	sum := sha256.Sum256([]byte(uid))
	return NamePrefix + strings.ToLower(nameEncoding.EncodeToString(sum[:])[:16])
}

var notInLabel = regexp.MustCompile(`[^a-z0-9]+`)

// LabelValue returns a provider's name if it is a DNS label, and otherwise a DNS label derived
// from it. The result is a valid label value in Kubernetes and Compute Engine.
func LabelValue(name string) string {
	if len(validation.IsDNS1123Label(name)) == 0 {
		return name
	}
	slug := notInLabel.ReplaceAllString(strings.ToLower(name), "-")
	return strings.TrimLeft(fmt.Sprintf("%.50s-%.4x", slug, sha256.Sum256([]byte(name))), "-")
}

// ObjectName returns the name of the ProviderHealth object, the Kubernetes resource that reports on the named
// provider.
func ObjectName(name string) string {
	if len(validation.IsDNS1123Subdomain(name)) == 0 {
		return name
	}
	return LabelValue(name)
}
