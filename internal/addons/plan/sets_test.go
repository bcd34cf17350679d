package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/internal/addons/manifest"
)

func TestCompareSetsShowsChangesButNoSecretOfEitherRender(t *testing.T) {
	object := func(format string, args ...any) manifest.Object {
		o := &unstructured.Unstructured{}
		if err := yaml.Unmarshal(fmt.Appendf(nil, format, args...), o); err != nil {
			t.Fatal(err)
		}
		return manifest.Object{Unstructured: o}
	}
	render := func(n int) manifest.Set {
		return manifest.Set{
			Objects: []manifest.Object{
				object(`{apiVersion: v1, kind: ConfigMap, metadata: {name: same}}`),
				object(`{apiVersion: v1, kind: ConfigMap, metadata: {name: only%d}}`, n),
				object(`{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {password: c4nary-random-%d}}`, n),
				object(`{apiVersion: v1, kind: ConfigMap, metadata: {name: app}, data: {size: s%[1]d, dsn: "u:c4nary-random-%[1]d@db", key: c4nary-values-%[1]d}}`, n),
			},
			Hooks: []manifest.Hook{
				{Object: object(`{apiVersion: batch/v1, kind: Job, metadata: {generateName: check-}, spec: {parallelism: %d}}`, n), Events: []manifest.Event{manifest.PreUpgrade}},
				{Object: object(`{apiVersion: batch/v1, kind: Job, metadata: {generateName: check-}}`), Events: []manifest.Event{manifest.PreUpgrade}},
			},
		}
	}
	// The older render does not record its secret, as in version 0.1.0.
	older, newer := render(1), render(2)
	newer.Sensitive = [][]byte{[]byte("c4nary-values-2")}
	for back, want := range map[bool][]string{
		false: {"update app", "prune only1", "create only2", "update check- hook [pre-upgrade]", "update login"},
		true:  {"update app", "create only1", "prune only2", "update check- hook [pre-upgrade]", "update login"},
	} {
		var got []string
		var diffs string
		for _, item := range CompareSets(older, newer, back, nil) {
			got = append(got, strings.TrimSpace(fmt.Sprint(item.Action, " ", item.ID.Name, " ", item.Note)))
			diffs += item.Diff
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("back=%t (-want +got):\n%s", back, diff)
		}
		if strings.Contains(diffs, "c4nary") || strings.Contains(diffs, "YzRuYXJ5") || strings.Contains(diffs, "+  size: s1") != back || !strings.Contains(diffs, maskedNew) {
			t.Errorf("back=%t: want the size and the changed password, and no secret:\n%s", back, diffs)
		}
	}
}
