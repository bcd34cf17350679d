package source

import (
	"context"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/sops"
)

// addKeyService adds the worker's key service to in.keys, if the add-on requests it and may use it.
func (s *Sources) addKeyService(ctx context.Context, a *addons.Addon, in *inputs) error {
	confined := a.Spec.ServiceAccountRef
	switch d := a.Spec.Decryption; {
	case d == nil || !d.KeyService:
		return nil
	case s.KeyService == nil:
		return &missingError{"spec.decryption.keyService is set, but the worker has no key service", "set sops.keyService.enabled in the Fairlead chart, or --sops-key-service"}
	// The service decrypts every file that its keys can open, including one that is copied from another team.
	case confined != nil && !slices.Contains(s.KeyServiceNamespaces, confined.Namespace) && !slices.Contains(s.KeyServiceNamespaces, "*"):
		return &missingError{
			"add-ons that are confined to a ServiceAccount in namespace " + confined.Namespace + " may not use the key service",
			"use decryption.secretRef, or have an administrator add the namespace to sops.keyService.allowedNamespaces (--sops-key-service-namespaces)",
		}
	}
	in.keys = append(in.keys, sops.Service(ctx, s.KeyService))
	return nil
}

// addKeyService adds o.KeyService to in.keys, if the add-on requests a key service.
func (o *Offline) addKeyService(ctx context.Context, a *addons.Addon, in *inputs) {
	switch d := a.Spec.Decryption; {
	case d == nil || !d.KeyService:
	case o.KeyService != nil:
		in.keys = append(in.keys, sops.Service(ctx, o.KeyService))
	case d.SecretRef.Name == "":
		// The add-on uses no age identity, so those in the environment are for other add-ons. Without them, its
		// encrypted values become placeholders instead of an error.
		in.keys = nil
	}
}
