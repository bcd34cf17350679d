package gateway

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	kubeclient "sigs.k8s.io/controller-runtime/pkg/client"
)

// addVendor adds a proxy that accepts only the password in `valid`, and counts its refusals.
func (w *testEnv) addVendor(name string, valid *atomic.Pointer[string], refusals *atomic.Int32) {
	address := w.serve(func(rw http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Proxy-Authorization") != "Basic "+base64.StdEncoding.EncodeToString([]byte("bob:"+*valid.Load())) {
			refusals.Add(1)
			rw.WriteHeader(http.StatusProxyAuthRequired)
		}
	})

	w.add(name, strings.Replace(address, "//", "//bob:old@", 1), 10)
}

func (w *testEnv) storePassword(name, password string) {
	var secret corev1.Secret

	check(w.secrets.Get(w.t.Context(), kubeclient.ObjectKey{Namespace: "ns", Name: name}, &secret))
	secret.Data["password"] = []byte(password)
	check(w.secrets.Update(w.t.Context(), &secret))
}

func TestNewPasswordOfAProxyCostsNoRequest(t *testing.T) {
	for method, target := range map[string]string{http.MethodGet: shop, http.MethodConnect: "shop.example:443"} {
		for _, names := range [][]string{{"a"}, {"a", "b", "c"}} {
			t.Run(fmt.Sprint(method, names), func(t *testing.T) {
				inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
					var (
						valid    atomic.Pointer[string]
						refusals atomic.Int32
					)

					valid.Store(new("old"))

					for _, name := range names {
						s.addVendor(name, &valid, &refusals)
					}

					expect := func(status int) {
						for range 2 * len(names) {
							response, conn := s.send(anyProxy, method, target, "Connection: close\r\n\r\n")
							equal(t, "status", response.StatusCode, status)
							check(conn.Close())
							synctest.Wait()
						}
					}

					expect(http.StatusOK)
					valid.Store(new("new"))

					for _, name := range names {
						s.storePassword(name, "new")
					}

					expect(http.StatusOK)

					// A request is sent only once with each wrong login.
					valid.Store(new("unknown"))
					refusals.Store(0)
					expect(http.StatusBadGateway)
					equal(t, "refusals", int(refusals.Load()), 2*len(names)*len(names))
				})
			})
		}
	}
}
