package importer

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// kindToken is the kind of credentials that Flux gets from a cloud's workload identity, so that there is no Secret
// to copy.
const kindToken = "token"

// shortLived matches the hosts and user names that go with the registry tokens of AWS, Google and Azure, and the
// installation tokens of GitHub Apps. All expire within 12 hours.
var shortLived = regexp.MustCompile(`\.dkr[.-]ecr[.-]|^AWS$|oauth2accesstoken|00000000-0000-0000-0000-000000000000|^ghs_`)

// credentialsName is the name of a Secret's copy in Fairlead's namespace.
func credentialsName(secret ref) string { return secret.namespace + "-" + secret.name }

// usesIdentity reports whether a Flux source names a cloud's workload identity.
func (s sourceAccess) usesIdentity() bool {
	return !slices.Contains([]string{"", "generic", "github"}, s.Provider)
}

// fluxLogin returns the Secret or the provider that replaces the login of o, a Flux source of charts or artifacts. As
// in Flux, a Secret takes precedence over a provider.
func (a *app) fluxLogin(o object, namespace string, access sourceAccess) (*addons.SecretRef, addons.RegistryProvider) {
	source := ref{o.GetKind(), namespace, o.GetName()}
	provider := addons.RegistryProvider(access.Provider)

	switch {
	case !access.usesIdentity() || access.SecretRef.Name != "":
		return a.copyCredentials(ref{kindSecret, namespace, access.SecretRef.Name}), ""
	case provider == addons.RegistryProviderAWS && strings.HasPrefix(access.URL+"/", "oci://public.ecr.aws/"):
		a.note("%s signs in to public.ecr.aws with a workload identity; Fairlead pulls from it anonymously, with a lower rate limit", source)
		return nil, ""
	case o.stringAt("spec", "serviceAccountName") != "":
		// The worker's identity is another one, and all add-ons share it.
		return a.copyCredentials(a.tokenSecret(source, access.Provider, "for a source's own serviceAccountName")), ""
	case provider.Check(access.URL) != nil:
		return a.copyCredentials(a.tokenSecret(source, access.Provider, "for that host")), ""
	}

	a.identitySource = source

	return nil, provider
}

// setLogin replaces the login of the add-on's chart or artifact. It must have one of them.
func (d *addon) setLogin(secret *addons.SecretRef, provider addons.RegistryProvider) {
	if from := d.Spec.Source; d.isArtifact() {
		from.OCI.CredentialsSecretRef = secret
		from.OCI.Provider = provider
	} else {
		from.Helm.CredentialsSecretRef = secret
		from.Helm.Provider = provider
	}
}

// settleIdentity says what an add-on's provider needs, or replaces the provider with a Secret if the add-on is confined.
// That is known only after its parents' settings are passed down.
func (a *app) settleIdentity() {
	for _, d := range a.addons {
		pulled := "chart"
		if d.isArtifact() {
			pulled = "artifact"
		}

		switch from, _ := d.Spec.Source.Registry(); {
		case from.Provider == "":
		case d.Spec.ServiceAccountRef == nil:
			a.note("give Fairlead's worker the %s identity that Flux pulls the %s with (docs/addons/sources.md#registry-logins-from-workload-identity)", from.Provider, pulled)
		default:
			d.setLogin(a.copyCredentials(a.tokenSecret(a.identitySource, string(from.Provider), "for an add-on with serviceAccountRef")), "")
		}
	}
}

// tokenSecret returns the Secret that replaces the workload identity of a Flux source. `when` names the case in which
// Fairlead cannot use an identity.
func (a *app) tokenSecret(source ref, provider, when string) ref {
	a.note("%s signs in to %s with a workload identity, which Fairlead cannot use %s; keep a current token in the Secret of credentialsSecretRef", source, provider, when)
	return ref{kindToken, source.namespace, source.name + "-token"}
}

// findTokens records in l.tokens which of an app's credentials expire, so that a copy would stop working.
func (l *live) findTokens(ctx context.Context, a *app) error {
	for _, secret := range a.credentials {
		if secret.kind == kindToken {
			continue
		}
		if err := l.readObject(ctx, secret); err != nil {
			return err
		}
		var signs []string
		if l.has(secret) {
			signs = slices.Collect(maps.Values(dataOf(l.objects[secret])))
		}
		for _, d := range a.addons {
			if from, _ := d.Spec.Source.Registry(); from.CredentialsSecretRef != nil && from.CredentialsSecretRef.Name == credentialsName(secret) {
				signs = append(signs, from.Repo)
			}
		}
		if slices.ContainsFunc(signs, shortLived.MatchString) {
			l.tokens[secret] = true
			a.note("%s holds a token that expires; keep a current one in the Secret of credentialsSecretRef", secret)
		}
	}
	return nil
}

// secrets returns the commands that create the Secrets of the imported apps, in the cluster that they deploy to.
func (h *handover) secrets(imported []*app) (commands []string) {
	target := func(namespace string, args ...string) string {
		if h.cluster != "" {
			args = append([]string{"--context=" + h.cluster}, args...)
		}
		return h.kubectl(namespace, args...)
	}
	if slices.ContainsFunc(imported, (*app).hasPrivateValues) {
		rerun := shell(append([]string{"fairlead", "addon", "import", "--" + FlagPrintSecrets}, h.arguments...))
		commands = append(commands, rerun+" | "+target("", "apply", "--server-side", "-f", "-"))
	}
	var secrets []ref
	for _, a := range imported {
		for _, secret := range a.credentials {
			secrets = appendNew(secrets, secret)
		}
	}
	for _, secret := range secrets {
		name := credentialsName(secret)
		if secret.kind == kindToken || h.live.tokens[secret] {
			commands = append(commands,
				comment("%s needs a token that expires, so it is not copied. Have a job or an operator keep it current, and check that it exists:", name),
				target(h.SystemNamespace, "get", "secret", name))
			continue
		}
		rename := fmt.Sprintf(`[{"op":"replace","path":"/metadata","value":{"name":%q}}]`, name)
		commands = append(commands,
			comment("The copy does not follow %s. Whatever rotates the original must also update %s.", secret, name),
			h.kubectl(secret.namespace, "patch", "secret", secret.name, "--dry-run=client", "-o", "json", "--type=json", "-p", rename)+
				" | "+target(h.SystemNamespace, "create", "-f", "-"))
	}
	if h.cluster != "" && len(commands) > 0 {
		commands = slices.Insert(commands, 0, comment("Set --context to your kubeconfig's name for the cluster %s.", h.cluster))
	}
	return commands
}

func (a *app) hasPrivateValues() bool {
	return slices.ContainsFunc(a.addons, func(d *addon) bool { return len(d.private) > 0 })
}
