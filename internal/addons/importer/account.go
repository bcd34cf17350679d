package importer

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
)

const (
	kustomizeController = "kustomize-controller"
	helmController      = "helm-controller"
	labelComponent      = "app.kubernetes.io/component"
	defaultAccountFlag  = "--default-service-account"
)

// defaultAccountValue matches the flag in a printed list of arguments.
var defaultAccountValue = regexp.MustCompile(defaultAccountFlag + `[= ]([^\s\]]*)`)

// applyDefaultAccount confines the add-on of a Flux app that names no ServiceAccount, if its controller has a default
// one. Flux takes that account from the app's namespace.
func (im *importer) applyDefaultAccount(a *app, controller string) {
	if len(a.addons) == 0 || a.addons[0].Spec.ServiceAccountRef != nil {
		return
	}

	accounts := map[string]bool{}
	for _, o := range im.deploymentsOf(a, controller) {
		accounts[defaultAccountOf(o)] = true
	}

	names := slices.Collect(maps.Keys(accounts))

	// Shards may differ, and a variable hides the name.
	known := len(names) == 1 && literalName.MatchString(names[0])

	switch {
	case known && names[0] == "":
	case known:
		a.addons[0].Spec.ServiceAccountRef = &addons.ServiceAccountRef{Namespace: a.namespace, Name: names[0]}
		a.note("serviceAccountRef is the %s of %s", defaultAccountFlag, controller)
	case len(names) > 0 || im.mayHaveDefaultAccount():
		a.unconfined = appendNew(a.unconfined, fmt.Sprintf("%s may confine %s with %s, but the input does not show the account, "+
			"so the add-on has Fairlead's permissions until you set serviceAccountRef", controller, a, defaultAccountFlag))
	default:
		a.unseen = appendNew(a.unseen, "whether Deployment "+controller+" has "+defaultAccountFlag)
	}
}

// deploymentsOf returns the Deployments of a Flux controller, as far as the input shows them as they run.
func (im *importer) deploymentsOf(a *app, controller string) []object {
	if im.live != nil {
		return im.settings.controllers[controller]
	}

	o, found := im.find(a, ref{"Deployment", fluxSystem, controller})
	if !found {
		return nil
	}

	// A patch in another file may add the flag to a Deployment that no app has rendered.
	if o.owner == nil && im.settings.defaultAccount && defaultAccountOf(o) == "" {
		return nil
	}

	return []object{o}
}

// mayHaveDefaultAccount reports whether anything but the controllers' Deployments points to a default account.
func (im *importer) mayHaveDefaultAccount() bool {
	if im.live == nil {
		return im.settings.defaultAccount
	}

	return slices.ContainsFunc(slices.Collect(maps.Values(im.live.objects)), func(o object) bool {
		return o.GetKind() == kindFluxInstance && o.valueAt("spec", "cluster", "multitenant") == true
	})
}

// defaultAccountOf returns the value of a controller's flag, or "". The last one counts.
func defaultAccountOf(deployment object) (name string) {
	for _, match := range defaultAccountValue.FindAllStringSubmatch(fmt.Sprint(deployment.valueAt("spec", "template", "spec", "containers")), -1) {
		name = match[1]
	}

	return name
}

// confineCredentials adapts an app that has a ServiceAccount. Flux reads Secrets with its controllers' permissions,
// but a confined add-on reads them with the account's, which usually end at the account's namespace. Credentials in
// that namespace are therefore used in place, instead of being copied to Fairlead's.
func (a *app) confineCredentials() {
	if len(a.addons) != 1 || a.addons[0].Spec.ServiceAccountRef == nil { // a Flux app has at most one add-on
		return
	}
	spec := &a.addons[0].Spec
	name := account.Name(spec.ServiceAccountRef)
	a.credentials = slices.DeleteFunc(a.credentials, func(secret ref) bool {
		if secret.namespace != spec.ServiceAccountRef.Namespace {
			a.note("allow ServiceAccount %s to get Secret %s in Fairlead's namespace, or give it credentials of its own", name, credentialsName(secret))
			return false
		}

		if from, ok := spec.Source.Registry(); ok {
			a.addons[0].setLogin(uncopied(from.CredentialsSecretRef, secret), from.Provider)
		}
		if git := spec.Source.Git; git != nil {
			git.CredentialsSecretRef = uncopied(git.CredentialsSecretRef, secret)
		}
		return true
	})
	if git := spec.Source.Git; git != nil && git.Repo == "" {
		a.note("if the GitSync has a credentialsSecretRef, ServiceAccount %s needs a Secret of that name in its namespace", name)
	}
	if len(spec.ValuesFrom) > 0 || spec.Decryption != nil || spec.Substitute != nil && len(spec.Substitute.From) > 0 {
		a.note("unlike in Flux, ServiceAccount %s must be able to get the Secrets and ConfigMaps that it refers to", name)
	}
}

// uncopied returns a reference to the original Secret if `to` refers to its copy, and otherwise `to`.
func uncopied(to *addons.SecretRef, secret ref) *addons.SecretRef {
	if to != nil && to.Name == credentialsName(secret) {
		return &addons.SecretRef{Name: secret.name}
	}
	return to
}
