package importer_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/definition"
)

const (
	podinfoRepo   = "oci://registry.example/manifests/podinfo"
	podinfoDigest = "sha256:3b6cdcc7adcc9a84d3214ee1c029543789d90b5ae69debe9efa3f66e982875de"
	fluxLayer     = "application/vnd.cncf.flux.content.v1.tar+gzip"

	// podinfoAt is the location of the artifact in a source of Argo CD.
	podinfoAt = "repoURL: '" + podinfoRepo + "', targetRevision: 6.1.6, "
)

// fluxArtifact returns an OCIRepository and a Kustomization that reads it, with further fields in each spec.
func fluxArtifact(source, kustomization string) string {
	return "apiVersion: source.toolkit.fluxcd.io/v1\nkind: OCIRepository\nmetadata: {name: podinfo, namespace: flux-system}\n" +
		"spec: {interval: 10m, url: '" + podinfoRepo + "', " + source + "}\n---\n" +
		strings.Replace(kustomizationText("podinfo", "./", kustomization), "GitRepository, name: flux-system", "OCIRepository, name: podinfo", 1)
}

// argoArtifact returns an Application with the given sources, and a status with the tool of the first.
func argoArtifact(tool string, sources ...string) string {
	return "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: podinfo, namespace: argocd}\n" +
		"spec: {destination: {namespace: web}, sources: [{" + strings.Join(sources, "}, {") + "}]}\nstatus: {sourceTypes: [" + tool + "]}\n"
}

// savedCase imports objects as from a cluster.
func savedCase(has, lacks []string, objects ...string) importCase {
	return importCase{archive: archived("saved.yaml", kubectlList(objects...)), args: "-f saved.yaml", has: has, lacks: lacks}
}

func importPodinfo(t *testing.T, objects string) addons.AddonSpec {
	t.Helper()

	r := checkOut(t, archived("podinfo.yaml", objects))
	r.imports("-f", ".")

	d, err := definition.Parse("podinfo.yaml", []byte(read(t, "out/podinfo.yaml")))
	r.must(err)

	return d.Spec
}

func TestAnArtifactBecomesAnOCISource(t *testing.T) {
	argo := func(revision string) string {
		return argoArtifact("Directory", "repoURL: '"+podinfoRepo+"', path: ., targetRevision: '"+revision+"'")
	}

	for name, c := range map[string]struct {
		objects string
		want    addons.OCISource
	}{
		"Flux, no ref":   {objects: fluxArtifact("provider: generic, timeout: 60s, insecure: false, suspend: false", "")},
		"Flux, a tag":    {fluxArtifact("ref: {tag: 6.1.6_a}", ""), addons.OCISource{Tag: "6.1.6_a"}},
		"Flux, a range":  {fluxArtifact("ref: {semver: '>= 6.1.x-0'}", ""), addons.OCISource{Semver: ">= 6.1.x-0"}},
		"Flux, a digest": {fluxArtifact("ref: {semver: 6.x, digest: '"+podinfoDigest+"'}", ""), addons.OCISource{Semver: "6.x", Digest: podinfoDigest}},
		"Flux, a pinned tag": {
			fluxArtifact("ref: {tag: 'latest@"+podinfoDigest+"'}", ""), addons.OCISource{Tag: "latest", Digest: podinfoDigest},
		},
		"Flux, a range before a pinned tag": {
			fluxArtifact("ref: {semver: 6.x, tag: 'latest@"+podinfoDigest+"'}", ""), addons.OCISource{Tag: "latest", Semver: "6.x"},
		},
		"Flux, a layer": {fluxArtifact("layerSelector: {operation: extract, mediaType: "+fluxLayer+"}", ""), addons.OCISource{MediaType: fluxLayer}},
		"Flux, a login": {
			fluxArtifact("secretRef: {name: login}", ""), addons.OCISource{CredentialsSecretRef: &addons.SecretRef{Name: "flux-system-login"}},
		},
		"Argo CD, a tag":           {argo("latest"), addons.OCISource{Tag: "latest"}},
		"Argo CD, a short version": {argo("6.1"), addons.OCISource{Tag: "6.1"}},
		"Argo CD, a range":         {argo("6.*"), addons.OCISource{Semver: "6.*"}},
		"Argo CD, a digest":        {argo(podinfoDigest), addons.OCISource{Digest: podinfoDigest}},
		"Argo CD, a pinned tag":    {argo("6.1.6@" + podinfoDigest), addons.OCISource{Tag: "6.1.6", Digest: podinfoDigest}},
	} {
		t.Run(name, func(t *testing.T) {
			c.want.Repo = podinfoRepo
			c.want.Path = "."

			if diff := cmp.Diff(addons.AddonSource{OCI: &c.want}, importPodinfo(t, c.objects).Source); diff != "" {
				t.Errorf("source (-want +got):\n%s", diff)
			}
		})
	}
}

func TestAnArtifactGetsTheSettingsOfAGitFolder(t *testing.T) {
	const (
		flux = "targetNamespace: web, images: [{name: a, newTag: b}], patches: [{patch: '[]', target: {kind: Service}}], force: true, " +
			"postBuild: {substitute: {A: b}}, decryption: {provider: sops, secretRef: {name: age}}, serviceAccountName: team"
		argo = podinfoAt + "path: deploy/web, "
	)

	toGit := strings.NewReplacer("OCIRepository", "GitRepository", "oci://", "https://")

	for name, objects := range map[string]string{
		"a Kustomization": strings.Replace(fluxArtifact("", flux), "'./'", "./deploy/web/", 1),
		"kustomize":       argoArtifact("", argo+"kustomize: {namePrefix: a-}"),
		"a directory":     argoArtifact("", argo+"directory: {recurse: true}"),
		"an unknown tool": argoArtifact("", argo),
		"a chart":         argoArtifact("", argo+"helm: {valueFiles: [prod.yaml, ../all.yaml, /top.yaml], valuesObject: {a: b}}"),
	} {
		t.Run(name, func(t *testing.T) {
			got := importPodinfo(t, objects)
			want := importPodinfo(t, toGit.Replace(objects))
			want.Source = addons.AddonSource{OCI: &addons.OCISource{Repo: podinfoRepo, Tag: want.Source.Git.Revision, Path: "deploy/web"}}

			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("spec (-git +artifact):\n%s", diff)
			}
		})
	}
}

func TestAFieldOfAnOCIRepositoryWithoutAnEquivalentBlocks(t *testing.T) {
	cases := map[string]importCase{}

	for field, text := range map[string]string{
		"ref.semverFilter":        "ref: {semver: '>= 6.1.x-0', semverFilter: '.*-rc.*'}",
		"layerSelector.operation": "layerSelector: {operation: copy}",
		"layerSelector.index":     "layerSelector: {index: 1}",
		"ignore":                  "ignore: '*.md'",
		"insecure":                "insecure: true",
		"suspend":                 "suspend: true",
		"certSecretRef":           "certSecretRef: {name: a}",
		"proxySecretRef":          "proxySecretRef: {name: a}",
		"serviceAccountName":      "serviceAccountName: a",
	} {
		cases[field] = importCase{
			archive: archived("a.yaml", fluxArtifact(text, "")),
			has:     []string{"0 ready", "OCIRepository flux-system/podinfo: spec." + field + " cannot be carried over"},
		}
	}

	runCases(t, cases)
	runLosses(t, map[string]importCase{"verify": {
		archive: archived("a.yaml", fluxArtifact("verify: {provider: cosign}", "")),
		has:     []string{"# Warning: Flux verifies the signature of OCIRepository flux-system/podinfo"},
	}})
}

func TestTheLoginOfAnArtifact(t *testing.T) {
	inECR := strings.NewReplacer("registry.example", "123456789012.dkr.ecr.eu-west-1.amazonaws.com").Replace
	application := argoArtifact("Directory", podinfoAt+"path: .")

	secret := func(role, fields string) string {
		return "{apiVersion: v1, kind: Secret, metadata: {name: login, namespace: argocd, labels: {argocd.argoproj.io/secret-type: " + role + "}}, " +
			"stringData: {" + fields + "}}"
	}

	runCases(t, map[string]importCase{
		"a provider": savedCase([]string{"  provider: aws\n", "identity that Flux pulls the artifact with"}, nil, inECR(fluxArtifact("provider: aws", ""))),
		"a provider for a confined add-on": savedCase(
			[]string{"1 ready", "name: podinfo-token"}, []string{"provider:"}, inECR(fluxArtifact("provider: aws", "serviceAccountName: team"))),
		"a Secret for a confined add-on": savedCase(
			[]string{"name: login\n"}, []string{"flux-system-login"}, fluxArtifact("secretRef: {name: login}", "serviceAccountName: team")),
		"a token that expires": savedCase([]string{"holds a token that expires"}, nil, inECR(fluxArtifact("secretRef: {name: login}", ""))),
		"Argo CD's Secret": savedCase([]string{"name: argocd-login\n", "patch secret login"}, nil,
			application, secret("repository", "type: oci, url: '"+podinfoRepo+"', password: p, insecure: 'false'")),
		"Argo CD's template": savedCase([]string{"name: argocd-login\n"}, nil,
			application, secret("repo-creds", "type: oci, url: 'oci://registry.example', password: p")),
		"a git login on the same host": savedCase([]string{"1 ready"}, []string{"argocd-login"},
			application, secret("repo-creds", "url: 'https://registry.example', password: p, insecure: 'true'")),
		"plain HTTP": savedCase([]string{"0 ready", "Secret argocd/login: insecureOCIForceHttp cannot be carried over"}, nil,
			application, secret("repository", "type: oci, url: '"+podinfoRepo+"', insecureOCIForceHttp: 'true'")),
		"plain HTTP elsewhere": savedCase([]string{"1 ready"}, nil,
			application, secret("repository", "type: oci, url: 'oci://registry.example/other', insecureOCIForceHttp: 'true'")),
	})
}

func TestTheSourcesOfAnApplicationWithAnArtifact(t *testing.T) {
	const (
		folder = podinfoAt + "path: crds"
		chart  = "repoURL: 'https://charts.example', chart: web, targetRevision: 1.0.0, "
		git    = "repoURL: 'https://git.example/a', "
		values = "helm: {valueFiles: [$values/a.yaml]}"
	)

	mixed := []string{"0 ready", "an OCI artifact beside a chart or git"}
	borrowed := []string{"0 ready", "values file $values/a.yaml: an OCI artifact cannot"}

	runCases(t, map[string]importCase{
		"beside a chart":          savedCase(mixed, nil, argoArtifact("Directory", folder, chart)),
		"beside git":              savedCase(mixed, nil, argoArtifact("Directory", folder, git+"path: web")),
		"values from git":         savedCase(borrowed, nil, argoArtifact("", podinfoAt+"path: web, "+values, git+"ref: values")),
		"values from an artifact": savedCase(borrowed, nil, argoArtifact("", chart+values, podinfoAt+"ref: values")),
		"two artifacts": savedCase([]string{"out/podinfo-crds.yaml", "out/podinfo-web.yaml"}, nil,
			argoArtifact("Directory, Helm", folder, podinfoAt+"path: web")),
		"no path":     savedCase([]string{"0 ready", "has no path or chart"}, nil, argoArtifact("Directory", podinfoAt)),
		"no revision": savedCase([]string{"0 ready", "has no targetRevision"}, nil, argoArtifact("", "repoURL: '"+podinfoRepo+"', path: web")),
		"a range that may be a tag": savedCase([]string{"semver: 6.x\n", "if the registry has a tag 6.x"}, nil,
			argoArtifact("", strings.Replace(folder, "6.1.6", "6.x", 1))),
	})
}

func TestTheAppsInAnArtifactAreHandedOver(t *testing.T) {
	const (
		release  = "{id: web_web_helm.toolkit.fluxcd.io_HelmRelease}"
		settings = "{id: web_settings-2b4c6d8f9g__ConfigMap}"
	)

	parent := func(fields string, entries ...string) string {
		return fluxArtifact("", fields) + "status: {inventory: {entries: [" + strings.Join(entries, ", ") + "]}}"
	}

	runCases(t, map[string]importCase{
		"a release beside other objects": savedCase([]string{
			"2 ready", "out/podinfo.yaml", "out/web.yaml", "omit:\n- group: helm.toolkit.fluxcd.io\n",
			"delete kustomizations.kustomize.toolkit.fluxcd.io podinfo",
		}, nil, parent("", release, settings), releaseText("")),
		"a Kustomization that waits for it": savedCase([]string{"dependsOn:\n- name: podinfo\n- name: web\n"}, nil, parent("", release, settings), releaseText(""),
			fluxSource, kustomizationText("shop", "shop", "dependsOn: [{name: podinfo}]")),
		"only a release": savedCase([]string{"1 ready, 0 blocked, 1 skipped"}, []string{"oci:"}, parent("", release), releaseText("")),
		"generated values": savedCase([]string{"whose folder it cannot include"}, nil,
			parent("", release, settings), releaseText("valuesFrom: [{kind: ConfigMap, name: settings-2b4c6d8f9g}]")),
		"values that may be encrypted": savedCase([]string{"blocked  HelmRelease web/web", "the import does not read the artifact"}, []string{"canary", "pass --checkout"},
			parent("decryption: {provider: sops}", release), releaseText("values: {host: canary}")),
		"values that may be variables": savedCase([]string{"has ${HOST} in the artifact"}, []string{"pass --checkout"},
			parent("postBuild: {substitute: {HOST: shop.example}}", release), releaseText("values: {host: shop.example}")),
	})
}

func TestACheckoutIsNotTakenForAnArtifact(t *testing.T) {
	folder := archived("web/settings.yaml", configMapText("a: '${UNDEFINED}'"))
	unread := "its artifact registry.example/manifests/podinfo was not read"

	runCases(t, map[string]importCase{
		"a Kustomization": {
			archive: folder + archived("a.yaml", strings.Replace(fluxArtifact("", "postBuild: {substitute: {A: b}}"), "'./'", "web", 1)),
			has:     []string{"1 ready", unread, "The result is incomplete"}, lacks: []string{"UNDEFINED"},
		},
		"an Application": {
			archive: folder + archived("a.yaml", argoArtifact("", podinfoAt+"path: web")),
			has:     []string{"1 ready", unread}, lacks: []string{"is taken to be"},
		},
		"a missing OCIRepository": {
			archive: folder + archived("a.yaml", strings.Replace(kustomizationText("web", "web", ""), "GitRepository", "OCIRepository", 1)),
			has:     []string{"0 ready", "OCIRepository flux-system/flux-system was not found"},
		},
		"the keys of other files": {
			archive: archived("other.yaml", "sops: {mac: 'ENC[AES256_GCM,data:a]', pgp: [{fp: a}]}") +
				archived("a.yaml", fluxArtifact("", "decryption: {provider: sops, secretRef: {name: keys}}")),
			has: []string{"Secret flux-system/keys was not read", "    name: keys\n"},
		},
	})
}

func TestAnArtifactUnderTwoNamesIsAWarning(t *testing.T) {
	in := func(cluster, name string) string {
		return strings.NewReplacer("name: podinfo", "name: "+name, "{namespace: web}", "{namespace: web, name: "+cluster+"}").Replace(argoArtifact("", podinfoAt+"path: web"))
	}

	runCases(t, map[string]importCase{
		"two clusters": savedCase([]string{"seem to be the same software"}, nil, in("staging", "stg-web"), in("production", "prd-web")),
	})
}
