package definition_test

import (
	"context"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/definition"
)

const longhorn = `# addons/longhorn.yaml
name: longhorn
title: Longhorn
category: storage
namespace: longhorn-system
createNamespace: true
helm:
  repo: https://charts.longhorn.io/
  chart: longhorn
  version: v1.10.2
releaseName: longhorn        # keeps the name of a migrated install
values:
  preUpgradeChecker:
    jobEnabled: false
adopt: true                  # takes over what runs (only if nothing changes)
manualSync: true             # changes wait for a sync after a review
prune: false
`

const umami = `name: umami
namespace: umami
git:
  path: umami                # a kustomization, or plain YAML files
adopt: true
prune: true
`

const full = `
name: full
title: Full
category: web
description: |
  It has all fields.
namespace: web
createNamespace: yes
helm: {repo: "oci://registry.example.com/charts", chart: web/front, version: ">=1.2 <2", credentialsSecretRef: {name: registry}}
releaseName: web.front
values: &values {replicas: 3}
valuesFrom:
- secretRef: {name: web}
- configMapRef: {name: web, key: more.yaml, optional: true}
adopt: true
allowAdoptChanges: true
protectFrom: ArgoCD
prune: true
replacePolicy: OnApproval
removeKubectlFields: true
ignoreDifferences:
- {group: apps, kind: Deployment, namespace: web, name: web, jsonPointers: [/spec/replicas, /metadata/annotations/a~1b]}
dependsOn: [{name: longhorn}, {name: umami}]
manualSync: true
suspend: true
skipSchemaValidation: true
patches: [{patch: '[{op: remove, path: /spec/replicas}]', target: {kind: Deployment}}]
skipHooks: true
hookTimeout: 900
helmVersion: v4.0.0
crds: Create
remediation: {rollback: true, timeout: 1h30m}
healthChecks: [{apiVersion: cert-manager.io/v1, kind: Certificate, current: status.ready}]
test: true
windows: [{cron: "0 22 * * MON-THU", duration: 4h, timeZone: Europe/Berlin}]
git: {path: web}
valuesFiles: [web/values.yaml]
ignoreMissingValuesFiles: true
parameters: [{name: image.tag, value: "1.10", forceString: true}]
images: [{name: web, newTag: v2}]
directory: {recurse: true}
kustomize: {namePrefix: eu-}
omit: [{kind: HelmRelease}]
substitute: {values: {DOMAIN: example.com}}
decryption: {secretRef: {name: age}}
serviceAccountRef: {namespace: team-a, name: deployer}
namespaceMetadata: {labels: {tier: web}}
`

// base holds the name and namespace of a definition. Tests append further lines.
const base = "name: web\nnamespace: web\n"

const chart = "helm: {repo: 'https://charts.example.com', chart: web, version: 1.0.0}\n"

func git(field string) string { return base + "git: {path: web, " + field + "}\n" }

func TestParseValidDefinitions(t *testing.T) {
	for name, test := range map[string]struct {
		text string
		want addons.AddonSpec
	}{
		"longhorn": {text: longhorn, want: addons.AddonSpec{
			Title: "Longhorn", Category: "storage", Namespace: "longhorn-system", CreateNamespace: true,
			Source:      addons.AddonSource{Helm: &addons.HelmSource{Repo: "https://charts.longhorn.io/", Chart: "longhorn", Version: "v1.10.2"}},
			ReleaseName: "longhorn", Values: "preUpgradeChecker:\n  jobEnabled: false\n", Adopt: true, ManualSync: true,
		}},
		"umami": {text: umami, want: addons.AddonSpec{
			Namespace: "umami", Source: addons.AddonSource{Git: &addons.GitSource{Path: "umami"}}, Adopt: true, Prune: true,
		}},
		"full": {text: full, want: addons.AddonSpec{
			Title: "Full", Category: "web", Description: "It has all fields.\n", Namespace: "web", CreateNamespace: true,
			Source: addons.AddonSource{Helm: &addons.HelmSource{
				Repo: "oci://registry.example.com/charts", Chart: "web/front", Version: ">=1.2 <2",
				CredentialsSecretRef: &addons.SecretRef{Name: "registry"},
			}, Git: &addons.GitSource{Path: "web"}},
			ValuesFiles: []string{"web/values.yaml"}, IgnoreMissingValuesFiles: true,
			Parameters: []addons.Parameter{{Name: "image.tag", Value: "1.10", ForceString: true}},
			Images:     []addons.Image{{Name: "web", NewTag: "v2"}},
			Directory:  &addons.Directory{Recurse: true}, Kustomize: &addons.Kustomize{NamePrefix: "eu-"},
			Omit:              []addons.PatchTarget{{Kind: "HelmRelease"}},
			Substitute:        &addons.Substitute{Values: map[string]string{"DOMAIN": "example.com"}},
			Decryption:        &addons.Decryption{SecretRef: addons.DataRef{Name: "age"}},
			ServiceAccountRef: &addons.ServiceAccountRef{Namespace: "team-a", Name: "deployer"},
			NamespaceMetadata: &addons.Metadata{Labels: map[string]string{"tier": "web"}},
			ReleaseName:       "web.front", Values: "replicas: 3\n",
			SkipSchemaValidation: true,
			Patches:              []addons.Patch{{Patch: "[{op: remove, path: /spec/replicas}]", Target: &addons.PatchTarget{Kind: "Deployment"}}},
			ValuesFrom: []addons.ValuesSource{
				{SecretRef: &addons.ValuesRef{Name: "web"}},
				{ConfigMapRef: &addons.ValuesRef{Name: "web", Key: "more.yaml", Optional: true}},
			},
			Adopt: true, AllowAdoptChanges: true, ProtectFrom: addons.ToolArgoCD, Prune: true, ReplacePolicy: addons.ReplaceOnApproval, RemoveKubectlFields: true,
			IgnoreDifferences: []addons.IgnoredDifference{{
				Group: "apps", Kind: "Deployment", Namespace: "web", Name: "web", JSONPointers: []string{"/spec/replicas", "/metadata/annotations/a~1b"},
			}},
			DependsOn:  []addons.Dependency{{Name: "longhorn"}, {Name: "umami"}},
			ManualSync: true, Suspend: true, SkipHooks: true, HookTimeout: 900,
			HelmVersion: "v4.0.0", CRDs: addons.CRDsCreate, Remediation: &addons.Remediation{Rollback: true, Timeout: "1h30m"},
			HealthChecks: []addons.HealthCheck{{APIVersion: "cert-manager.io/v1", Kind: "Certificate", Current: "status.ready"}}, Test: true,
			Windows: []addons.Window{{Cron: "0 22 * * MON-THU", Duration: "4h", TimeZone: "Europe/Berlin"}},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			d, err := definition.Parse(name+".yaml", []byte(test.text))
			if err != nil {
				t.Fatal(err)
			}
			want := &addons.Addon{
				TypeMeta:   metav1.TypeMeta{APIVersion: "rendimiento.ai/v1alpha1", Kind: "Addon"},
				ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: test.want,
			}
			if diff := cmp.Diff(want, d.Addon()); diff != "" {
				t.Errorf("Addon (-want +got):\n%s", diff)
			}
			wantAccepted(t, d)
		})
	}
}

// TestFullFixtureSetsEverySpecField fails when a field is added to AddonSpec but not to the fixture named
// full.
func TestFullFixtureSetsEverySpecField(t *testing.T) {
	d, err := definition.Parse("full.yaml", []byte(full))
	if err != nil {
		t.Fatal(err)
	}
	for i, spec := 0, reflect.ValueOf(d.Spec); i < spec.NumField(); i++ {
		switch name := spec.Type().Field(i).Name; {
		case name == "Approve" || name == "SyncRequest":
			if !spec.Field(i).IsZero() {
				t.Errorf("%s is set by a file", name)
			}
		case spec.Field(i).IsZero():
			t.Errorf("%s is not set by the file that has all fields", name)
		}
	}
}

func TestAddonIsADeepCopyOfItsDefinition(t *testing.T) {
	d, err := definition.Parse("umami.yaml", []byte(umami))
	if err != nil {
		t.Fatal(err)
	}
	d.Addon().Spec.Source.Git.Repo = "a/b"
	if repo := d.Addon().Spec.Source.Git.Repo; repo != "" {
		t.Errorf("a change to one Addon leaked into the next: repo is %s", repo)
	}
}

// wantAccepted checks that the API server accepts the definition's Addon under strict field validation.
func wantAccepted(t *testing.T, d *definition.Definition) {
	t.Helper()
	a := d.Addon()
	if err := createAndDelete(t, a); err != nil {
		t.Errorf("the API server refuses it: %v", err)
	}
}

// createAndDelete creates an Addon and deletes it again, so that its name can be reused.
func createAndDelete(t *testing.T, a *addons.Addon) error {
	t.Helper()
	c := localtest.Client(t, localtest.ControlPlane(t))
	if git := a.Spec.Source.Git; git != nil && git.Repo == "" {
		git.Repo = "a/b"
	}
	if err := c.Create(t.Context(), a, client.FieldValidation(metav1.FieldValidationStrict)); err != nil {
		return err
	}
	if err := c.Delete(context.WithoutCancel(t.Context()), a); err != nil {
		t.Fatalf("delete %s: %v", a.Name, err)
	}
	return nil
}

func TestParseReportsEveryErrorWithItsLine(t *testing.T) {
	_, err := definition.Parse("addons/web.yaml", []byte(`---
# a comment
name: Web
helm:
  repo: git://example.com
  chart: web
  version: 1.10
  branch: main
autoSync: true
prune: "yes"
dependsOn:
- name: other
- nam: another
`))
	want := `addons/web.yaml:7: helm.version must be a string: put it in quotes
addons/web.yaml:8: unknown field "helm.branch"
addons/web.yaml:9: unknown field "autoSync"
addons/web.yaml:10: prune must be true or false
addons/web.yaml:13: unknown field "dependsOn[1].nam"`
	if err == nil {
		t.Fatal("the invalid definition was accepted")
	}
	if diff := cmp.Diff(want, err.Error()); diff != "" {
		t.Errorf("error (-want +got):\n%s", diff)
	}
}
