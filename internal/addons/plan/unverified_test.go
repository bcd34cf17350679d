package plan

import (
	"errors"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"example.com/fairlead/internal/addons/manifest"
)

// TestUnverifiedReason covers responses that the test API server cannot produce: webhooks with side effects
// exist only in clusters upgraded from old versions.
func TestUnverifiedReason(t *testing.T) {
	absent := manifest.ID{GroupKind: secretKind, Namespace: "shop", Name: "keys"}
	about := manifest.ID{GroupKind: schema.GroupKind{Kind: "Pod"}, Namespace: "shop", Name: "web"}
	tests := map[string]struct {
		err  error
		want string
	}{
		"a webhook with side effects": {
			apierrors.NewBadRequest(`admission webhook "a.example.com" does not support dry run`),
			`an admission webhook refuses dry runs: admission webhook "a.example.com" does not support dry run`,
		},
		"a webhook that denies":                     {apierrors.NewBadRequest(`admission webhook "a.example.com" denied the request: no`), ""},
		"an object that comes with the plan":        {forbidden(`pods "web" is forbidden: secret "keys" not found`), absent.String() + " is created by the same plan"},
		"an object that does not":                   {forbidden(`secret "locks" not found`), ""},
		"another kind of the name":                  {forbidden(`configmap "keys" not found`), ""},
		"a name that is part of another":            {forbidden(`secret "keys-of-all" not found`), ""},
		"an object that is there and is not wanted": {forbidden(`secret "keys" may not be used`), ""},
		"no answer": {errors.New(`secret "keys" not found`), ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := &session{index: setIndex{absent: map[manifest.ID]bool{absent: true, about: true}}}
			if got := s.unverifiedReason(test.err, about, ""); got != test.want {
				t.Errorf("the reason is %q, want %q", got, test.want)
			}
		})
	}
}

func forbidden(message string) error {
	return &apierrors.StatusError{ErrStatus: metav1.Status{Reason: metav1.StatusReasonForbidden, Message: message}}
}
