package server_test

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server"
	"example.com/fairlead/internal/proxies/pools"
	"example.com/fairlead/internal/proxies/pools/proxylist"
	"example.com/fairlead/internal/status/timeline"
)

// TestPoolRoutes does not cover the scale subresource, which the fake client lacks. The tests in test/e2e cover
// it.
func TestPoolRoutes(t *testing.T) {
	w, _, as := withTokens(t, "crawler", "read", "operator")
	named := func(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: "crawl", Name: name} }
	entries := []proxylist.Entry{{Scheme: "socks5", Host: "192.0.2.9", Port: 80}}

	member := slices.Collect(maps.Keys(pools.Members(&crawl.ProxyPool{ObjectMeta: named("vendor")}, entries)))[0]
	for _, o := range []client.Object{
		&crawl.ProxyPool{ObjectMeta: named("auto"), Spec: crawl.ProxyPoolSpec{Autoscale: &crawl.PoolAutoscale{Max: 3}}},
		&crawl.ProxyPool{
			ObjectMeta: named("url"), Spec: crawl.ProxyPoolSpec{List: &crawl.PoolListSource{URL: "https://c4nary@vendor.example/?key=c4nary"}},
			Status: crawl.ProxyPoolStatus{List: &crawl.PoolListStatus{ReadAt: &metav1.Time{Time: start}}},
		},
		&corev1.Secret{ObjectMeta: named("taken-list")},
		proxy(member, func(p *crawl.Proxy) {
			p.Labels, p.Spec.Endpoint = map[string]string{crawl.LabelPool: "vendor"}, &crawl.Endpoint{Host: "192.0.2.9", Port: 80}
		}),
	} {
		if err := w.cluster.Create(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
	w.options.Pools = &server.Pools{Client: w.cluster, Namespaces: []string{"crawl"}}
	w.build()
	const list = `"list":"192.0.2.1:80:user:c4nary\n192.0.2.1:80:user:c4nary\n192.0.2.2:0:user:c4nary"`
	for _, test := range []struct {
		who, path, body string
		code            int
		want            string
	}{
		{"crawler", "", "", 403, "read or operator"},
		{"read", "", "", 200, `"list":{"host":"vendor.example","readAt":"2026-03-01T12:00:00Z"`},
		{"crawler", "/crawl/auto/scale", `{"replicas":1}`, 403, "scope operator"},
		{"crawler", "/crawl/vendor/list", "{" + list + `,"dryRun":true}`, 403, "scope operator"},
		{"operator", "/crawl/auto/scale", `{"replicas":1}`, 409, "autoscaled"},
		{"operator", "/crawl/url/scale", `{"replicas":1}`, 409, "change the list"},
		{"operator", "/crawl/none/scale", `{"replicas":1}`, 404, "not found"},
		{"operator", "/crawl/auto/scale", `{}`, 400, "between 0 and 20000"},
		{"operator", "/other/vendor/list", "{" + list + "}", 400, "not watched"},
		{"operator", "/crawl/Vendor/list", "{" + list + "}", 400, "invalid pool name"},
		{"operator", "/crawl/vendor/list", `{}`, 400, "one of list and file"},
		{"operator", "/crawl/vendor/list", `{"list":"error:429"}`, 422, "error message"},
		{"operator", "/crawl/vendor/list", `{"list":"a.example:80:u-{session}:c4nary","rotating":false}`, 422, "rotating"},
		{"operator", "/crawl/url/list", "{" + list + "}", 422, "choose another name"},
		{"operator", "/crawl/taken/list", "{" + list + "}", 422, "without the label"},
		{
			"operator", "/crawl/vendor/list", "{" + list + `,"dryRun":true}`, 200,
			`{"created":true,"proxies":1,"entries":[{"scheme":"http","host":"192.0.2.1","port":80,"hasLogin":true}],"added":1,"removed":1,"duplicates":1,"invalidLines":1,`,
		},
		{"operator", "/crawl/vendor/list", "{" + list + `,"scheme":"socks5"}`, 200, `"created":true`},
		{"operator", "/crawl/vendor/list", `{"file":"MTkyLjAuMi45Ojgw"}`, 200, `"created":false,"proxies":1,"entries":[{"scheme":"socks5","host":"192.0.2.9","port":80,"hasLogin":false}],"added":0,"removed":0`},
	} {
		method := http.MethodPut
		if test.body == "" {
			method = http.MethodGet
		}
		if r := w.do(method, "/v1/pools"+test.path, test.body, as[test.who]); r.code != test.code || !strings.Contains(r.text, test.want) || strings.Contains(r.text, "c4nary") {
			t.Errorf("%+v: got %d %s", test, r.code, r.text)
		}
	}
	var secret corev1.Secret
	if err := w.cluster.Get(t.Context(), client.ObjectKey{Namespace: "crawl", Name: "vendor-list"}, &secret); err != nil || string(secret.Data["list"]) != "192.0.2.9:80" {
		t.Errorf("the stored list is %q: %v", secret.Data["list"], err)
	}
}

func TestScalingRecordsTheCallerIfPatchIsAllowed(t *testing.T) {
	w, _, as := withTokens(t, "operator")
	pool := &crawl.ProxyPool{ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: "eu", Generation: 4}, Spec: crawl.ProxyPoolSpec{Replicas: new(int32(3))}}
	pools, subresource := fake.NewClientBuilder().WithScheme(w.cluster.Scheme()).WithObjects(pool).Build(), ""
	restricted := interceptor.NewClient(pools, interceptor.Funcs{
		Patch: func(context.Context, client.WithWatch, client.Object, client.Patch, ...client.PatchOption) error {
			return apierrors.NewForbidden(corev1.Resource("proxypools"), "eu", errors.New("no role"))
		},
		SubResourceUpdate: func(_ context.Context, _ client.Client, name string, _ client.Object, _ ...client.SubResourceUpdateOption) error {
			subresource = name
			return nil
		},
	})
	for _, c := range []client.Client{pools, restricted} {
		w.options.Pools = &server.Pools{Client: c}
		w.build()
		if r := w.do(http.MethodPut, "/v1/pools/crawl/eu/scale", `{"replicas":0}`, as["operator"]); r.code != http.StatusOK {
			t.Errorf("got %d %s", r.code, r.text)
		}
	}
	err := pools.Get(t.Context(), client.ObjectKeyFromObject(pool), pool)
	if by := pool.Annotations[timeline.AnnotationScaledBy]; err != nil || pool.Size() != 0 || by != "5 0 operator" || subresource != "scale" {
		t.Errorf("size %d by %q, subresource %q, error %v", pool.Size(), by, subresource, err)
	}
}

func TestSettingRetainsAConcurrentEdit(t *testing.T) {
	w, _, as := withTokens(t, "operator")
	pool := &crawl.ProxyPool{
		ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: "vendor"},
		Spec:       crawl.ProxyPoolSpec{List: &crawl.PoolListSource{Exclude: []crawl.PoolExclusion{{Address: "a:1"}}}},
	}
	var edit sync.Once
	pools := fake.NewClientBuilder().WithScheme(w.cluster.Scheme()).WithObjects(pool).WithInterceptorFuncs(interceptor.Funcs{
		Patch: func(ctx context.Context, c client.WithWatch, o client.Object, patch client.Patch, options ...client.PatchOption) (err error) {
			edit.Do(func() {
				err = c.Patch(ctx, pool, client.RawPatch(types.MergePatchType, []byte(`{"spec":{"list":{"exclude":[{"address":"a:1"},{"address":"b:2"}]}}}`)))
			})
			return cmp.Or(err, c.Patch(ctx, o, patch, options...))
		},
	}).Build()
	w.options.Pools = &server.Pools{Client: pools}
	w.build()
	if r := w.do(http.MethodPatch, "/v1/pools/crawl/vendor", `{"include":["a"]}`, as["operator"]); !strings.Contains(r.text, `"settings":{"exclude":["b:2"]}`) {
		t.Errorf("got %d %s, want only b:2 excluded", r.code, r.text)
	}
}

func TestAPoolThatScalesToZeroWakesToTheSizeThatItHad(t *testing.T) {
	w, _, as := withTokens(t, "operator")
	w.options.Pools = &server.Pools{Client: w.cluster, ImportNamespace: "crawl"}
	w.build()

	old := &crawl.ProxyPool{ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: "old"}}
	old.Spec.Autoscale = &crawl.PoolAutoscale{Min: 2, Max: 9}

	if err := w.cluster.Create(t.Context(), old); err != nil {
		t.Fatal(err)
	}

	for _, step := range []struct{ pool, body, want string }{
		{"", `{"name":"own","provider":"p","replicas":5}`, `"replicas":5,"maxLeases"`},
		{"own", `{"min":0,"max":8}`, `"min":0,"max":8,"wakeTo":5,`},
		{"own", `{"max":4}`, `"max":4,"wakeTo":4,`},
		{"own", `{"wakeTo":5}`, "its largest size is 4"},
		{"own", `{"wakeTo":0}`, `"max":4,"maxLeases"`},
		{"own", `{"replicas":2,"wakeTo":0}`, `"replicas":2,"maxLeases"`},
		{"own", `{"wakeTo":3}`, `"min":0,"max":3,"wakeTo":3,`},
		{"", `{"name":"burst","provider":"p","min":3,"max":20}`, `"min":3,"max":20,"wakeTo":1,`},
		{"burst", `{"min":0}`, `"min":0,"max":20,"wakeTo":3,`},
		{"", `{"name":"large","provider":"p","replicas":10}`, `"replicas":10,`},
		{"large", `{"min":4,"max":20}`, `"min":4,"max":20,"wakeTo":1,`},
		{"large", `{"min":2}`, `"min":2,"max":20,"wakeTo":1,`},
		{"old", `{"min":0,"idleAfter":"1m"}`, `{"min":0,"max":9,"idleAfter":"1m0s"}`},
		{"old", `{"wakeTo":2}`, `"wakeTo":2}`},
	} {
		method := http.MethodPatch
		path := "/v1/pools/crawl/" + step.pool

		if step.pool == "" {
			method = http.MethodPost
			path = "/v1/pools"
		}

		if r := w.do(method, path, step.body, as["operator"]); !strings.Contains(r.text, step.want) {
			t.Errorf("%s %s = %d %s, want %s", path, step.body, r.code, r.text, step.want)
		}
	}
}
