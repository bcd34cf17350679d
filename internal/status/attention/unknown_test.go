package attention_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"example.com/fairlead/internal/status/attention"
)

func TestOnlyARefusalIsBlamedOnRBAC(t *testing.T) {
	forbidden := apierrors.NewForbidden(schema.GroupResource{Resource: "proxies"}, "", errors.New("no rule"))

	for err, want := range map[error]bool{context.DeadlineExceeded: false, errors.Join(context.DeadlineExceeded, forbidden): true} {
		seen := attention.NewObservation()
		seen.AddUnknown(err)

		remedy := seen.Findings[attention.Subject{Kind: attention.KindComponent, Name: "kubernetes"}][0].Remedy
		if strings.Contains(remedy, "RBAC") != want {
			t.Errorf("remedy for %q = %q, want a mention of RBAC: %t", err, remedy, want)
		}
	}
}
