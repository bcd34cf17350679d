package backup

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

func TestSystemDataFollowsTheOnlyInstallation(t *testing.T) {
	const (
		pager = `{apiVersion: v1, kind: Secret, metadata: {namespace: system, name: pager}}`
		login = `{apiVersion: v1, kind: Secret, metadata: {namespace: system, name: login}}`
		proxy = `{apiVersion: crawl.example.com/v1alpha1, kind: Proxy, metadata: {namespace: system, name: p}, spec: {authSecretRef: {name: login}}}`
		addon = `{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: a}}`
	)
	for _, tt := range []struct {
		releases []string
		owner    string
		// want lists the namespaces of the timeline, pager and login.
		want string
	}{
		{[]string{"egress"}, proxy, "egress egress system"},
		{[]string{"egress"}, addon, "system system system"},
		{[]string{"egress", "other"}, proxy, "system system system"},
		{nil, proxy, "system system system"},
	} {
		cluster := fake.NewClientBuilder()
		for _, namespace := range tt.releases {
			cluster.WithObjects(&corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "api", Labels: chartAPI}})
		}
		p := &plan{file: &file{SystemNamespace: "system", Objects: parse(t, pager, login, tt.owner)}}
		if err := p.followInstallation(t.Context(), cluster.Build()); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(p.SystemNamespace, " ", p.Objects[0].GetNamespace(), " ", p.Objects[1].GetNamespace()); got != tt.want {
			t.Errorf("releases in %v: namespaces = %s, want %s", tt.releases, got, tt.want)
		}
	}
}
