package secrets

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// keySpecHash is a key in the Secret that SaveLogin writes. Its value is the spec hash of the instance that
// accepts the saved user name and password.
const keySpecHash = "specHash"

// ForInstance returns the credentials that the running instance of p accepts, or nil if it requires none.
//
// An instance accepts only the credentials that it was created with. After authSecretRef or its Secret changes,
// ForProxy returns the new credentials. ForInstance keeps returning the old ones until the instance is replaced,
// and reads them from the copy that SaveLogin stored. If there is no such copy, ForInstance returns the new
// credentials. The caller can detect that case because their Version differs from status.credentialsVersion.
func ForInstance(ctx context.Context, r client.Reader, p *crawl.Proxy) (*Credentials, error) {
	desired, err := ForProxy(ctx, r, p)
	version := p.Status.CredentialsVersion
	switch {
	case err != nil, p.Spec.Mode == crawl.ModeExternal, p.Status.SpecHash == "", p.Foreign(), desired != nil && desired.Version == version:
		return desired, err
	case version == "":
		return nil, nil
	}
	s, err := read(ctx, r, p.Namespace, LoginCopy(p).Name, ErrUnusable)
	switch {
	case errors.Is(err, ErrUnusable), err == nil && string(s.Data[keySpecHash]) != p.Status.SpecHash:
		return desired, nil
	case err != nil:
		return nil, err
	}
	return &Credentials{Username: string(s.Data[crawl.SecretKeyUsername]), Password: string(s.Data[crawl.SecretKeyPassword]), Version: version}, nil
}

// LoginCopy returns the metadata of the Secret that holds the login of p's running
// instance.
func LoginCopy(p *crawl.Proxy) *corev1.Secret {
	return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{
		Namespace:       p.Namespace,
		Name:            "proxy-login-" + string(p.UID),
		Labels:          map[string]string{crawl.LabelCloudInit: "true"},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: crawl.GroupVersion.String(), Kind: "Proxy", Name: p.Name, UID: p.UID}},
	}}
}

// SaveLogin records the login of the instance with specHash, for ForInstance.
func SaveLogin(ctx context.Context, c client.Client, p *crawl.Proxy, specHash string, login *Credentials) error {
	want := LoginCopy(p)
	want.Data = map[string][]byte{
		crawl.SecretKeyUsername: []byte(login.Username),
		crawl.SecretKeyPassword: []byte(login.Password),
		keySpecHash:             []byte(specHash),
	}
	var stored corev1.Secret
	err := c.Get(ctx, client.ObjectKeyFromObject(want), &stored)
	switch {
	case apierrors.IsNotFound(err):
		err = c.Create(ctx, want)
	case err == nil && !equality.Semantic.DeepEqual(stored.Data, want.Data):
		err = c.Patch(ctx, want, client.Merge)
	}
	if err != nil {
		return fmt.Errorf("save the instance's login in Secret %s/%s: %w", want.Namespace, want.Name, err)
	}
	return nil
}
