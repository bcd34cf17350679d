package proxy

import (
	"context"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/providertype"
)

// DesiredRequestFor is like DesiredRequest, but clears the spec fields that prov does not use, so that they do not affect the
// hash. It clears nothing if the current instance's hash already includes those fields.
func DesiredRequestFor(ctx context.Context, r client.Reader, p *crawl.Proxy, prov provider.Provider) (provider.Request, error) {
	req, err := DesiredRequest(ctx, r, p)
	// Release 0.1.0 included the ignored fields in the hash. If the current instance has such a hash, keep it: a
	// different hash would replace the instance just because Fairlead was upgraded.
	if current := p.Status.Current(); err != nil || current != nil && current.Hash == req.Hash {
		return req, err
	}
	if len(clearIgnored(&req.Spec, prov)) == 0 {
		return req, nil
	}
	if req.Spec.CloudInit == nil {
		req.UserData = nil
	}
	req.Hash, err = provider.Hash(p.InstanceUID(), &req.Spec, req.UserData, req.Credentials)
	return req, err
}

// IgnoredByProvider lists the spec fields that p sets and prov does not use.
func IgnoredByProvider(p *crawl.Proxy, prov provider.Provider) []string {
	spec := p.Spec
	return clearIgnored(&spec, prov)
}

// IgnoredByMode lists the spec fields that p sets and its mode does not use.
func IgnoredByMode(p *crawl.Proxy) []string {
	if p.Spec.Mode != crawl.ModeExternal {
		return nil
	}
	var ignored []string
	if p.Spec.ListenPort() != crawl.DefaultPort {
		ignored = append(ignored, "port")
	}
	if r := p.Spec.Replacement; r != nil && r.MaxAge != nil {
		ignored = append(ignored, "replacement.maxAge")
	}
	if p.UnhealthyAfter() > 0 {
		ignored = append(ignored, "replacement.unhealthyAfter")
	}
	return ignored
}

// clearIgnored unsets the fields that prov does not use and returns their names.
func clearIgnored(spec *crawl.ProxySpec, prov provider.Provider) []string {
	user, ok := provider.As[provider.FieldUser](prov)
	if !ok {
		return nil
	}
	used := user.UsedFields()
	var ignored []string
	if spec.CloudInit != nil && !slices.Contains(used, provider.FieldCloudInit) {
		spec.CloudInit = nil
		ignored = append(ignored, string(provider.FieldCloudInit))
	}
	for name, block := range providertype.Blocks {
		if !slices.Contains(used, provider.Field(name)) && block.Clear(spec) {
			ignored = append(ignored, name)
		}
	}
	return ignored
}
