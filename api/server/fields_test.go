package server

import (
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSiblingFieldsIncludeEmbeddedFields(t *testing.T) {
	want := []string{"adopt", "allowAdoptChanges", "manualSync", "prune", "suspend", "version"}
	if diff := cmp.Diff(want, siblingFields(reflect.TypeFor[patchRequest](), "suspnd")); diff != "" {
		t.Errorf("the fields of a PATCH request (-want +got):\n%s", diff)
	}
}
