package backup

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

func TestRestoreNamesTheSecretsThatANewInstallationHasGenerated(t *testing.T) {
	const both = "the backup lacks the Secrets that the chart generates: egress/a-generated-ca, egress/a-tokens"

	saved := time.Date(2026, 12, 27, 0, 0, 0, 0, time.UTC)

	for _, tt := range []struct {
		name      string
		installed time.Time
		plan      plan
		want      string
	}{
		{"the same installation", saved.Add(-time.Hour), plan{file: &file{}}, ""},
		{"a reinstallation", saved.Add(time.Hour), plan{file: &file{}}, both},
		{"a standby cluster", saved.Add(-time.Hour), plan{file: &file{}, foreign: true}, both},
		{"--only", saved.Add(time.Hour), plan{file: &file{only: map[id]bool{}}}, ""},
	} {
		cluster := fake.NewClientBuilder()
		for _, component := range []string{"tokens", "generated-ca", "check"} {
			cluster.WithObjects(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{
				Namespace: "egress", Name: "a-" + component, CreationTimestamp: metav1.NewTime(tt.installed),
				Labels: map[string]string{"app.kubernetes.io/name": "fairlead", "app.kubernetes.io/component": component},
			}})
		}

		tt.plan.Created = saved
		tt.plan.SystemNamespace = "egress"

		if err := tt.plan.checkGenerated(t.Context(), cluster.Build()); err != nil {
			t.Fatal(err)
		}

		if got, _, _ := strings.Cut(strings.Join(tt.plan.warnings, "\n"), ". "); got != tt.want {
			t.Errorf("%s: warning = %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestCredentialsOfSeveralReleasesAreMatchedByName(t *testing.T) {
	tokens := func(releases ...string) (secrets []*object) {
		for _, release := range releases {
			secrets = append(secrets, parse(t, `{apiVersion: v1, kind: Secret, metadata: {namespace: egress, name: `+release+`-tokens,
  labels: {app.kubernetes.io/name: fairlead, app.kubernetes.io/component: tokens}}}`)...)
		}

		return secrets
	}

	for _, tt := range []struct {
		saved, live        []*object
		replaced, leftOver string
	}{
		{tokens("a"), tokens("b"), "Secret egress/b-tokens", ""},
		{tokens("a"), tokens("a", "b"), "Secret egress/a-tokens", ""},
		{tokens("a", "b"), tokens("b"), "Secret egress/b-tokens", "not restored: Secret egress/a-tokens"},
		{tokens("a"), tokens("b", "c"), "", "not restored: Secret egress/a-tokens"},
		{tokens("a"), nil, "", "not restored: Secret egress/a-tokens"},
	} {
		cluster := fake.NewClientBuilder()

		for _, live := range tt.live {
			live.Object["data"] = map[string]any{"operator": "bmV3"}
			cluster.WithObjects(live)
		}

		p := &plan{file: &file{SystemNamespace: "egress", credentials: tt.saved}}
		if err := p.checkGenerated(t.Context(), cluster.Build()); err != nil {
			t.Fatal(err)
		}

		leftOver, _, _ := strings.Cut(strings.Join(p.warnings, "\n"), ". ")
		if got := listIDs(p.differing); got != tt.replaced || leftOver != tt.leftOver {
			t.Errorf("%s into %s: replaces %q with the warning %q, want %q and %q", listIDs(tt.saved), listIDs(tt.live), got, leftOver, tt.replaced, tt.leftOver)
		}
	}
}
