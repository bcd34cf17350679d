// Package secrets reads the Secrets that a Proxy references. It only reads Secrets labelled
// crawl.example.com/cloud-init: "true", so that a Proxy cannot expose other Secrets in its
// namespace.
package secrets

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// ErrUnusable is wrapped by errors that persist until the Secret or the Proxy is changed.
var ErrUnusable = errors.New("secret cannot be used")

// ErrCredentials is wrapped by errors about the Secret that authSecretRef names. It wraps ErrUnusable.
var ErrCredentials = fmt.Errorf("credentials of the proxy: %w", ErrUnusable)

// CAKey is the key that holds the CA certificates in the healthCheck.caSecretRef Secret.
const CAKey = "ca.crt"

// Usable reports whether a Proxy may read a Secret with these labels.
func Usable(labels map[string]string) bool { return labels[crawl.LabelCloudInit] == "true" }

// UserData returns the cloud-init user data of p, inline or from its Secret, or nil if it has none.
func UserData(ctx context.Context, r client.Reader, p *crawl.Proxy) ([]byte, error) {
	c := p.Spec.CloudInit
	switch {
	case c == nil:
		return nil, nil
	case c.SecretRef == nil:
		return []byte(c.UserData), nil
	}
	return readValue(ctx, r, p.Namespace, c.SecretRef.Name, c.SecretRef.Key)
}

// CA returns the PEM CA certificates that p's probes trust, or nil to use the system roots.
func CA(ctx context.Context, r client.Reader, p *crawl.Proxy) ([]byte, error) {
	h := p.Spec.HealthCheck
	if h == nil || h.CASecretRef == nil {
		return nil, nil
	}
	return readValue(ctx, r, p.Namespace, h.CASecretRef.Name, CAKey)
}

// Versions maps the name of each Secret that p references to its resourceVersion. It omits Secrets that are
// missing or lack the label. Pass the result to Proxy.Inputs, which hashes it to detect a changed Secret.
func Versions(ctx context.Context, r client.Reader, p *crawl.Proxy) (map[string]string, error) {
	versions := map[string]string{}
	for _, name := range p.SecretNames() {
		s, err := read(ctx, r, p.Namespace, name, ErrUnusable)
		switch {
		case errors.Is(err, ErrUnusable):
		case err != nil:
			return nil, err
		default:
			versions[name] = s.ResourceVersion
		}
	}
	return versions, nil
}

func readValue(ctx context.Context, r client.Reader, namespace, name, k string) ([]byte, error) {
	s, err := read(ctx, r, namespace, name, ErrUnusable)
	if err != nil {
		return nil, err
	}
	return valueOf(s, k, ErrUnusable)
}

// read returns a Secret. If the Secret is missing or lacks the label, the error wraps the sentinel parameter.
func read(ctx context.Context, r client.Reader, namespace, name string, sentinel error) (*corev1.Secret, error) {
	var s corev1.Secret
	err := r.Get(ctx, types.NamespacedName{Namespace: namespace, Name: name}, &s)
	switch {
	case err != nil && !apierrors.IsNotFound(err):
		return nil, fmt.Errorf("read Secret %s/%s: %w", namespace, name, err)
	case err != nil || !Usable(s.Labels):
		// A missing Secret and an unlabelled one share a message. r may be a cache that holds only labelled
		// Secrets, and such a cache reports both as not found.
		return nil, fmt.Errorf(`%w: Secret %s/%s does not exist or lacks the label %s: "true"`, sentinel, namespace, name, crawl.LabelCloudInit)
	}
	return &s, nil
}

func valueOf(s *corev1.Secret, k string, sentinel error) ([]byte, error) {
	v, ok := s.Data[k]
	if !ok {
		return nil, fmt.Errorf("%w: Secret %s/%s has no key %q", sentinel, s.Namespace, s.Name, k)
	}
	if len(v) == 0 {
		return nil, fmt.Errorf("%w: key %q of Secret %s/%s is empty", sentinel, k, s.Namespace, s.Name)
	}
	return v, nil
}
