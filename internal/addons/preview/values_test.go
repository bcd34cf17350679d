package preview

import (
	"testing"

	"example.com/fairlead/internal/addons/storage"
)

func TestOnlyRecordedValuesAreCompared(t *testing.T) {
	next := storage.Render{ValueKeys: map[string]string{"digest": "image.tag"}}

	if got := changedValues(storage.Render{}, next); got != "" {
		t.Errorf("after a render of an earlier release: got %q, want nothing", got)
	}

	if got, want := changedValues(storage.Render{ValueKeys: map[string]string{}}, next), "values changed: image.tag"; got != want {
		t.Errorf("after a render without values: got %q, want %q", got, want)
	}
}
