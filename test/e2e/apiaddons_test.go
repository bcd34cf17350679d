//go:build verify

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// checkAddonRoutes lists, syncs and deletes an add-on through a running API, to check the API's RBAC
// permissions.
func checkAddonRoutes(t *testing.T, live client.Client, address, bearer string) {
	t.Helper()
	a := &addons.Addon{
		ObjectMeta: metav1.ObjectMeta{Name: "served"},
		Spec:       addons.AddonSpec{Namespace: "served", Suspend: true, Source: addons.AddonSource{Git: &addons.GitSource{Repo: "/nowhere", Path: "."}}},
	}
	if err := live.Create(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	request := func(method, path string) (int, string) {
		r, err := http.NewRequestWithContext(t.Context(), method, "http://"+address+"/v1/addons"+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Authorization", "Bearer "+bearer)
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = answer.Body.Close() }()
		text, err := io.ReadAll(answer.Body)
		if err != nil {
			t.Fatal(err)
		}
		return answer.StatusCode, string(text)
	}
	eventually.Sees(t, "the add-on is in the list", time.Minute, func() (bool, string) {
		code, text := request(http.MethodGet, "")
		return code == http.StatusOK && strings.Contains(text, `"name":"served"`), fmt.Sprint(code, " ", text)
	})
	if code, text := request(http.MethodPost, "/served/sync"); code != http.StatusConflict || !strings.Contains(text, `"suspended"`) {
		t.Errorf("sync: %d %s", code, text)
	}
	if code, text := request(http.MethodDelete, "/served?uninstall=true"); code != http.StatusAccepted {
		t.Errorf("delete: %d %s", code, text)
	}
	eventually.Sees(t, "the add-on is deleted or marked for uninstall", time.Minute, func() (bool, string) {
		err := live.Get(t.Context(), client.ObjectKeyFromObject(a), a)
		return apierrors.IsNotFound(err) || !a.DeletionTimestamp.IsZero() && a.Uninstalls(), fmt.Sprintf("%v %+v", err, a.ObjectMeta)
	})
}
