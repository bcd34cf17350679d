package importer

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"helm.sh/helm/v3/pkg/release"

	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/pkg/fileutil"
)

func TestSecretValuesAreSplitOff(t *testing.T) {
	c, err := classifierFor(&release.Release{Manifest: `
{apiVersion: v1, kind: Secret, metadata: {name: a}, data: {a: aHVudGVyMg==, b: cHJlLWVuY29kZWQ=},
 stringData: {config: "host: db.internal\nwebhook: https://hooks.example/T0/B0\n"}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {host: db.internal}}`})
	if err != nil {
		t.Fatal(err)
	}
	parse := func(text string) map[string]any {
		values, err := render.HelmValues([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return values
	}
	public := parse(`{host: db.internal, replicas: 2, empty: {}, unset: null, imagePullSecrets: [registry], tolerations: [{key: gpu}],
 auth: {existingSecret: db, secretName: tls, usePassword: true, token: ""}, webhook: {replicas: 2, url: "https://web.example"},
 options: ["--api-key-file=/etc/key"]}`)
	private := parse(`{auth: {phrase: hunter2, pin: cHJlLWVuY29kZWQ=, adminPassword: 12345678}, alerts: {url: "https://hooks.example/T0/B0"},
 database: "postgres://app:pw@db/app", env: [{name: MODE, value: fast}, {name: API_TOKEN, value: abc}], extra: {DB_PASSWORD: {value: abc}},
 args: ["--password=abc"], extraArgs: ["--api-key=abc"], flags: "--access_key=abc",
 slack: {webhookUrl: "https://chat.example/T1", WEBHOOK_URL: "https://chat.example/T2", webhook: "https://chat.example/T3"}}`)
	gotPublic, gotPrivate := c.split(render.Merge(public, private))
	if diff := cmp.Diff([]map[string]any{public, private}, []map[string]any{gotPublic, gotPrivate}); diff != "" {
		t.Errorf("public and private values (-want +got):\n%s", diff)
	}
}

func TestAManifestPastTheLimitIsNotExpanded(t *testing.T) {
	aliases := "s: &s " + strings.Repeat("x", 100_000) + "\nr: [" + strings.Repeat("*s,", 1000) + "]\n"

	_, err := classifierFor(&release.Release{Manifest: "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n" + aliases})
	if !errors.Is(err, fileutil.ErrYAMLLimit) {
		t.Errorf("error = %v, want one that names the limit", err)
	}
}
