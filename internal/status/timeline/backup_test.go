package timeline_test

import (
	"errors"
	"strings"
	"testing"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/status/timeline"
)

func TestImportAddsOnlyMissingEntriesThatFit(t *testing.T) {
	old, restored := newTestEnv(t), newTestEnv(t)
	entry := func(name string) api.Activity { return api.Activity{Time: now, Action: api.ActionScale, Name: name} }
	err := errors.Join(old.Store.Append(t.Context(), entry("a"), entry("b"), entry("c")), restored.Store.Append(t.Context(), entry("a")))
	saved, exportErr := timeline.Export(t.Context(), old.Store.Client, "system")
	if err != nil || exportErr != nil {
		t.Fatal(err, exportErr)
	}
	tooLarge := &api.Activity{Message: strings.Repeat("x", 16<<20)}
	for _, want := range []int{2, 0} {
		added, dropped, err := restored.Store.Import(t.Context(), append(saved["activity"], tooLarge))
		if added != want || dropped != 1 || err != nil {
			t.Errorf("added %d, dropped %d, %v; want %d and 1", added, dropped, err, want)
		}
	}
	restored.want("", `scale /c by "": `, `scale /b by "": `, `scale /a by "": `)
}
