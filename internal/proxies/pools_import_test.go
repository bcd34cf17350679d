package proxies_test

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/proxies/pools"
)

var demo = metav1.ObjectMeta{Namespace: "crawl", Name: "demo"}

func cluster(t *testing.T, objects ...client.Object) *fake.ClientBuilder {
	scheme, err := kube.Scheme()
	if err != nil {
		t.Fatal(err)
	}
	return fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...)
}

func TestRefusalIsNotReportedAsAWriteError(t *testing.T) {
	i := pools.Import{Namespace: "crawl", Name: "demo"}
	_, err := i.Store(t.Context(), cluster(t, &crawl.ProxyPool{ObjectMeta: demo}).Build(), true)
	if want := "the pool exists and does not read its list from a Secret; choose another name"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestImporterIsRecordedOnlyForAChangedList(t *testing.T) {
	for name, test := range map[string]struct {
		list, want string
		dryRun     bool
		outage     error
	}{
		"changed":   {list: "192.0.2.2:80", want: "7 ana"},
		"unchanged": {list: "192.0.2.1:80"},
		"preview":   {list: "192.0.2.2:80", dryRun: true},
		"failed":    {list: "192.0.2.2:80", outage: errors.New("unavailable")},
	} {
		pool := &crawl.ProxyPool{
			ObjectMeta: demo, Spec: crawl.ProxyPoolSpec{List: &crawl.PoolListSource{SecretRef: &crawl.PoolListSecretRef{Name: "demo", Key: "list"}}},
			Status: crawl.ProxyPoolStatus{List: &crawl.PoolListStatus{Revision: "7"}},
		}
		secret := &corev1.Secret{ObjectMeta: demo, Data: map[string][]byte{"list": []byte("192.0.2.1:80")}}
		secret.Labels = map[string]string{crawl.LabelCloudInit: "true"}
		c := cluster(t, pool, secret).WithInterceptorFuncs(interceptor.Funcs{
			Update: func(context.Context, client.WithWatch, client.Object, ...client.UpdateOption) error {
				return test.outage
			},
		}).Build()
		i := pools.Import{Namespace: "crawl", Name: "demo", Who: "ana"}
		_, readErr := i.Read([]byte(test.list))
		_, err := i.Store(t.Context(), c, test.dryRun)
		err = errors.Join(readErr, err, c.Get(t.Context(), client.ObjectKeyFromObject(pool), pool))
		if got := pool.Annotations[pools.AnnotationImportedBy]; got != test.want || !errors.Is(err, test.outage) {
			t.Errorf("%s: annotation %q, error %v", name, got, err)
		}
	}
}
