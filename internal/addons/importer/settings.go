package importer

import (
	"bytes"
	"context"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

var (
	// lenientController matches the images of kustomize-controller before 1.9, which made strictness the default.
	lenientController = regexp.MustCompile(`kustomize-controller:v(0|1\.[0-8])\.`)
	// withoutEffect matches what mentions a default ServiceAccount but sets none: a comment line, and the description
	// in Flux's own CRDs, which every gotk-components.yaml has.
	withoutEffect = regexp.MustCompile(`(?m)^[ \t]*#.*|` + defaultAccountFlag + `\s+flag\b`)
	// fluxInstallation matches the kind and the charts that install Flux. Other charts have settings for tenants too.
	fluxInstallation = regexp.MustCompile(`FluxInstance|flux-instance|flux2`)
	// multitenant matches the settings of a FluxInstance and of Flux's chart that set a default ServiceAccount.
	multitenant    = regexp.MustCompile(`multitenant"?:\s*true|multitenancy"?:[\s{]*"?enabled"?:\s*true`)
	luaHealthCheck = regexp.MustCompile(`resource\.customizations\.health\.\w|health\.lua"?:`)
)

// settings is what the input shows of how Argo CD, Flux and SOPS are set up.
type settings struct {
	// noDigests is set if Flux does not add digests to chart versions.
	noDigests bool
	// strictOn and strictOff are set if Flux's feature gate for strict substitution has that value.
	strictOn, strictOff, oldFlux bool
	luaHealthChecks              bool
	keys                         keyKinds
	// globalProjects is that key of the cluster's argocd-cm.
	globalProjects string
	// defaultAccount is set if a file appears to give Flux a default ServiceAccount.
	defaultAccount bool
	// controllers holds the Deployments of a cluster's Flux controllers, by component.
	controllers map[string][]object
}

func (s *settings) observe(text []byte) {
	has := func(word string) bool { return bytes.Contains(text, []byte(word)) }
	s.noDigests = s.noDigests || has("DisableChartDigestTracking=true")
	s.strictOn = s.strictOn || has("StrictPostBuildSubstitutions=true")
	s.strictOff = s.strictOff || has("StrictPostBuildSubstitutions=false")
	s.oldFlux = s.oldFlux || lenientController.Match(text)
	s.luaHealthChecks = s.luaHealthChecks || has("health") && luaHealthCheck.Match(text)
	s.keys.observe(text)
	s.observeAccount(text)
}

func (s *settings) observeAccount(text []byte) {
	if !bytes.Contains(text, []byte(defaultAccountFlag)) && !bytes.Contains(text, []byte("multitenan")) {
		return
	}

	text = withoutEffect.ReplaceAll(text, nil)
	isLockedDown := fluxInstallation.Match(text) && multitenant.Match(text)
	s.defaultAccount = s.defaultAccount || bytes.Contains(text, []byte(defaultAccountFlag)) || isLockedDown
}

// strict reports whether Flux rejects an undefined variable. Without evidence, it does, as current versions do.
// The evidence is a kustomize-controller from before Flux 2.9, or its feature gate StrictPostBuildSubstitutions.
func (im *importer) strict() bool {
	s := im.settings
	return !im.Lenient && (s.strictOn || !s.strictOff && !s.oldFlux)
}

// observeControllers reads the settings of Flux and Argo CD from the cluster.
func (im *importer) observeControllers(ctx context.Context) {
	im.settings.controllers = map[string][]object{}

	for _, source := range []struct {
		kind   schema.GroupKind
		labels client.MatchingLabels
	}{
		{schema.GroupKind{Group: "apps", Kind: "Deployment"}, client.MatchingLabels{labelComponent: kustomizeController}},
		{schema.GroupKind{Group: "apps", Kind: "Deployment"}, client.MatchingLabels{labelComponent: helmController}},
		{schema.GroupKind{Kind: kindConfigMap}, client.MatchingLabels{"app.kubernetes.io/part-of": "argocd"}},
	} {
		objects, err := im.live.list(ctx, source.kind, source.labels)
		if err != nil {
			im.remarks = appendNew(im.remarks, "the default settings of Argo CD and Flux are assumed: "+err.Error())
		}
		for _, o := range objects {
			// Saved objects are not filtered by label.
			if component := source.labels[labelComponent]; component != "" && (o.GetName() == component || o.GetLabels()[labelComponent] == component) {
				im.settings.controllers[component] = append(im.settings.controllers[component], o)
			}

			if slices.Contains([]string{kustomizeController, "argocd-cm"}, o.GetName()) {
				text, _ := o.MarshalJSON() // cannot fail: o was decoded from JSON
				im.settings.observe(text)
				im.settings.globalProjects += dataOf(o)[keyGlobalProjects]
			}
		}
	}
}
