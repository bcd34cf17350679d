package notify

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestEachRecreatedObjectWithDataNotifies(t *testing.T) {
	a := &addons.Addon{ObjectMeta: named}
	w := newWorld(t, a)
	const page = " https://console/addons/web"
	secret := func(at int64) addons.RecreatedObject {
		return addons.RecreatedObject{Object: "Secret web/login", HoldsData: true, At: metav1.NewTime(time.Unix(at, 0))}
	}
	service := addons.RecreatedObject{Object: "Service web/web", At: metav1.NewTime(time.Unix(2, 0))}
	for _, step := range []struct {
		recreated []addons.RecreatedObject
		want      []string
	}{
		{[]addons.RecreatedObject{service}, nil},
		{[]addons.RecreatedObject{secret(1)}, []string{"Object with data recreated" + page}},
		{[]addons.RecreatedObject{secret(1), service}, nil},
		{[]addons.RecreatedObject{secret(3), service}, []string{"Object with data recreated" + page}},
		{nil, []string{"Recreated objects acknowledged" + page}},
	} {
		a.Status.Recreated = step.recreated
		w.wantNotifications(a, step.want...)
	}
}
