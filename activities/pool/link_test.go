package pool

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/pools"
)

func TestOnlyAnApprovedLinkNeedsNoAllowedHost(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a host that is not allowed was called") }))
	defer other.Close()

	vendor := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/redirect" {
			http.Redirect(w, r, other.URL, http.StatusFound)
		}

		_, _ = io.WriteString(w, "192.0.2.1:80\n")
	}))
	defer vendor.Close()

	pool := managed(0, 0, 0, "").pool
	pool.Spec = crawl.ProxyPoolSpec{List: &crawl.PoolListSource{SecretRef: &crawl.PoolListSecretRef{Name: "list", Key: "link", Link: true}}}
	key := filepath.Join(t.TempDir(), "key")
	link := vendor.URL + "/s3cret"

	approve := func(namespace, name, link string) string {
		approval, err := pools.ApproveLink(key, namespace, name, link)
		if err != nil {
			t.Fatal(err)
		}

		return approval
	}

	for name, test := range map[string]struct{ link, approval, keyFile, want string }{
		"approved":              {link, approve(pool.Namespace, pool.Name, link), key, "<nil>"},
		"not approved":          {link, "", key, "not allowed"},
		"for another link":      {other.URL, approve(pool.Namespace, pool.Name, link), key, "not allowed"},
		"for another pool":      {link, approve(pool.Namespace, "other", link), key, "not allowed"},
		"for another namespace": {link, approve("other", pool.Name, link), key, "not allowed"},
		"a worker without keys": {link, approve(pool.Namespace, pool.Name, link), "", "not allowed"},
		"redirected":            {vendor.URL + "/redirect", approve(pool.Namespace, pool.Name, vendor.URL+"/redirect"), key, "not allowed"},
	} {
		secret := &corev1.Secret{Data: map[string][]byte{"link": []byte(test.link)}, ObjectMeta: metav1.ObjectMeta{
			Namespace: pool.Namespace, Name: "list",
			Labels: map[string]string{crawl.LabelCloudInit: "true"}, Annotations: map[string]string{pools.AnnotationLinkApproval: test.approval},
		}}
		a := &Activities{Options: Options{Client: fake.NewFakeClient(secret), LinkKeyFile: test.keyFile, Clock: clock.RealClock{}}}

		if got := fmt.Sprint(a.load(t.Context(), pool, nil).err); !strings.Contains(got, test.want) || strings.Contains(got, "s3cret") {
			t.Errorf("%s: error = %s, want %q without the link", name, got, test.want)
		}
	}
}

func TestTheStatusNamesTheAddressesThatCameAndWent(t *testing.T) {
	s := subscribe(t)
	worker := &Activities{Options: s.options}

	const first20 = "added 192.0.2.1:100, 192.0.2.1:101, 192.0.2.1:102, 192.0.2.1:81, 192.0.2.1:82, 192.0.2.1:83, " +
		"192.0.2.1:84, 192.0.2.1:85, 192.0.2.1:86, 192.0.2.1:87, 192.0.2.1:88, 192.0.2.1:89, 192.0.2.1:90, " +
		"192.0.2.1:91, 192.0.2.1:92, 192.0.2.1:93, 192.0.2.1:94, 192.0.2.1:95, 192.0.2.1:96, 192.0.2.1:97 and 2 more"

	for _, step := range []struct{ list, want string }{
		{"192.0.2.1:80\n192.0.2.2:80\n", "added 192.0.2.1:80, 192.0.2.2:80"},
		{"192.0.2.1:80\n192.0.2.3:80:bob:s3cret\n", "added 192.0.2.3:80; removed 192.0.2.2:80"},
		{"192.0.2.1:80\n192.0.2.3:80:bob:s3cret\n", "added 192.0.2.3:80; removed 192.0.2.2:80"},
		{"192.0.2.1:80-102\n192.0.2.3:80:bob:s3cret\n", first20},
	} {
		if err := s.reconcile(worker, time.Hour, step.list); err != nil || s.pool.Status.List.Change != step.want {
			t.Fatalf("after %q: status %+v, error %v, want %q", step.list, s.pool.Status.List, err, step.want)
		}
	}
}
