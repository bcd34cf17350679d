package definition_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/definition"
)

func load(t *testing.T, text string) ([]definition.CatalogEntry, error) {
	file := filepath.Join(t.TempDir(), "catalog.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}

	return definition.LoadCatalog(file)
}

func installLonghorn(t *testing.T, form string) (string, error) {
	entries, err := definition.LoadCatalog("")

	var in definition.CatalogInstall
	if err != nil || json.Unmarshal([]byte(form), &in) != nil {
		t.Fatal(err, form)
	}

	return definition.FindInCatalog(entries, "longhorn").Definition("storage", in)
}

func TestFileExtendsAndOverridesTheCatalog(t *testing.T) {
	entries, err := load(t, "entries:\n- {id: hajimari, helm: {repo: 'https://charts.example', chart: h, version: 1.10}}\n")
	var got []string
	for _, e := range entries {
		got = append(got, e.ID+"@"+e.Helm.Version)
	}
	if diff := cmp.Diff([]string{"hajimari@1.10", "longhorn@v1.10.2", "uptime-kuma@4.2.0", "cloudnative-pg@0.29.1", "custom-helm@", "custom-git@"}, got); diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}

func TestYAMLIsMergedOverTypedFields(t *testing.T) {
	got, err := installLonghorn(t, `{"fields": {"persistence.defaultClassReplicaCount": 2, "defaultSettings.defaultDataPath": "no"},
		"valuesYaml": "preUpgradeChecker:\n  jobEnabled: yes # on purpose\npersistence:\n  defaultClass: false\n"}`)
	const want = `name: storage
title: Longhorn
category: storage
namespace: longhorn-system
createNamespace: true
helm:
  repo: https://charts.longhorn.io/
  chart: longhorn
  version: v1.10.2
values:
  preUpgradeChecker:
    jobEnabled: yes # on purpose
  persistence:
    defaultClass: false
    defaultClassReplicaCount: 2
  defaultSettings:
    defaultDataPath: "no"
manualSync: true
`
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}

func TestMistakesAreNamed(t *testing.T) {
	for form, want := range map[string]string{
		`{"fields": {"persistence.defaultClassReplicaCount": "010"}}`: "must be a number",
		`{"fields": {"preUpgradeChecker.jobEnabled": "maybe"}}`:       "must be a boolean",
		`{"fields": {"replicas": 1}}`:                                 `no field "replicas"`,
		`{"valuesYaml": "a: 1\n---\nb: 2"}`:                           "one YAML map",
		`{"valuesYaml": "a:\n\tb: 2"}`:                                "line 2 has a tab",
	} {
		if _, err := installLonghorn(t, form); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", form, err, want)
		}
	}
	for text, want := range map[string]string{
		"entries: [{id: a}]":                                "helm.repo is missing",
		"entries: [{id: a, titel: b}]":                      "line 1: field titel",
		"entries: [{id: a, fields: [{key: b, type: int}]}]": `field "b" needs`,
	} {
		if _, err := load(t, text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
