package server_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/deploy/local/netnstest"
)

func TestOtherClustersGetNoTokenInClearAtAPublicAddress(t *testing.T) {
	if !netnstest.Inside(t, "", "") {
		return
	}

	var tokens atomic.Int32

	other := newInstallation(t, "other", "")
	port := netnstest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		tokens.Add(1)
		other.handler.ServeHTTP(w, r)
	})
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "system", Name: "read"}, Data: map[string][]byte{"token": []byte("s3cret")}}

	for _, test := range []struct {
		host        string
		allow, sent bool
	}{
		{host: netnstest.Public},
		{host: netnstest.Public, allow: true, sent: true},
		{host: netnstest.Private, sent: true},
	} {
		entry := addons.FollowedCluster{Name: "other", URL: "http://" + test.host + port, TokenSecretRef: &addons.SecretRef{Name: "read"}, AllowPlaintext: test.allow}

		for field, lists := range map[string]struct{ follow, peers []addons.FollowedCluster }{
			"follow": {follow: []addons.FollowedCluster{entry}},
			"peers":  {peers: []addons.FollowedCluster{entry}},
		} {
			own := newInstallation(t, "own", "", secret.DeepCopy())
			own.list(lists.follow, lists.peers...)

			var view api.ClusterView

			own.do(http.MethodGet, "/v1/clusters", "").into(t, &view)

			failure := view.Clusters[0].Error
			if sent := tokens.Swap(0) > 0; sent != test.sent || strings.Contains(failure, "allowPlaintext") == test.sent {
				t.Errorf("%s %+v: the token was sent: %t, error = %q", field, test, sent, failure)
			}
		}
	}
}
