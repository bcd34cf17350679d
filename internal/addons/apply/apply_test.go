package apply_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/apply"
	"example.com/fairlead/internal/addons/plan"
)

func TestApply(t *testing.T) {
	t.Run("writes what differs, and nothing the second time", func(t *testing.T) {
		w := newWorld(t, blue, other)
		if diff := cmp.Diff(map[string]bool{"settings": true, "other": true}, written(w.syncOnce())); diff != "" {
			t.Errorf("first: %s", diff)
		}
		w.render(green, other)
		if diff := cmp.Diff(map[string]bool{"settings": true}, written(w.syncOnce())); diff != "" {
			t.Errorf("changed: %s", diff)
		}
		version := w.live(green).GetResourceVersion()
		if diff := cmp.Diff(map[string]bool{}, written(w.syncOnce())); diff != "" || w.live(green).GetResourceVersion() != version {
			t.Errorf("unchanged: %s", diff)
		}
	})
	t.Run("an interrupted sync resumes with the same plan", func(t *testing.T) {
		w := newWorld(t, blue, other)
		p := w.plan()
		_, err := w.Apply(t.Context(), w.Request, p, w.Set.Objects[:1])
		w.must(err)
		done, err := w.sync(p)
		w.must(err)
		if diff := cmp.Diff(map[string]bool{"other": true}, written(done)); diff != "" {
			t.Error(diff)
		}
	})
	t.Run("a changed object is reported and not written", func(t *testing.T) {
		w := newWorld(t, blue, other)
		w.syncOnce()
		w.render(green, other)
		p := w.plan()
		w.patch(blue, `{"data":{"color":"red"}}`)
		_, err := w.sync(p)
		var moved *apply.MovedError
		if !errors.As(err, &moved) || len(moved.Items) != 1 || !strings.Contains(err.Error(), "ConfigMap "+w.ns+"/settings was modified") {
			t.Errorf("error %v", err)
		}
		if got := value(w.live(blue), "data", "color"); got != "red" {
			t.Errorf("color %v", got)
		}
	})
	t.Run("an object created after planning is not overwritten", func(t *testing.T) {
		w := newWorld(t, blue)
		p := w.plan()
		theirs := strings.Replace(blue, "blue", "red", 1)
		w.must(w.c.Create(t.Context(), newWorldObject(w, theirs)))
		_, err := w.sync(p)
		if err == nil || value(w.live(blue), "data", "color") != "red" {
			t.Errorf("error %v, live %v", err, w.live(blue))
		}
	})
	t.Run("another add-on's object is not taken", func(t *testing.T) {
		w := newWorld(t, blue)
		o := newWorldObject(w, strings.Replace(blue, "blue", "red", 1))
		o.SetLabels(map[string]string{addons.LabelAddon: "bakery"})
		w.must(w.c.Create(t.Context(), o))
		_, err := w.sync(w.plan())
		if err == nil || !strings.Contains(err.Error(), "bakery") || strings.Count(err.Error(), "ConfigMap "+w.ns+"/settings") != 1 || value(w.live(blue), "data", "color") != "red" {
			t.Errorf("error %v", err)
		}
	})
	t.Run("a kind is used when it is served", func(t *testing.T) {
		w := newWorld(t, widgetCRD, widget)
		t.Cleanup(func() { w.must(client.IgnoreNotFound(w.c.Delete(context.Background(), newWorldObject(w, widgetCRD)))) })
		w.syncOnce()
		if w.live(widget) == nil {
			t.Error("there is no widget")
		}
	})
	t.Run("a kind that discovery does not name yet is waited for", func(t *testing.T) {
		gadgets := strings.NewReplacer("widget", "gadget", "Widget", "Gadget")
		kind, gadget := gadgets.Replace(widgetCRD), gadgets.Replace(widget)
		w := newWorld(t, kind, gadget)
		t.Cleanup(func() { w.must(client.IgnoreNotFound(w.c.Delete(context.Background(), newWorldObject(w, kind)))) })
		p := w.plan()
		w.Mapper = &laggingMapper{ResettableRESTMapper: w.Mapper.(meta.ResettableRESTMapper), kind: "Gadget", resets: 3}
		_, err := w.sync(p)
		w.must(err)
		if w.live(gadget) == nil {
			t.Error("there is no gadget")
		}
	})
	t.Run("a rejected object is named, and the rest of its stage is written", func(t *testing.T) {
		w := newWorld(t, blue, other)
		p := w.plan()
		w.render(strings.Replace(blue, "blue", "{no: string}", 1), other)
		_, err := w.sync(p)
		if err == nil || !strings.Contains(err.Error(), "settings") || w.live(other) == nil {
			t.Errorf("error %v", err)
		}
	})
}

// laggingMapper does not find a kind until it has been reset a number of times.
type laggingMapper struct {
	meta.ResettableRESTMapper

	kind   string
	resets int
}

func (b *laggingMapper) Reset() {
	b.resets--
	b.ResettableRESTMapper.Reset()
}

func (b *laggingMapper) RESTMapping(gk schema.GroupKind, versions ...string) (*meta.RESTMapping, error) {
	if gk.Kind == b.kind && b.resets > 0 {
		return nil, &meta.NoKindMatchError{GroupKind: gk, SearchedVersions: versions}
	}
	return b.ResettableRESTMapper.RESTMapping(gk, versions...)
}

func newWorldObject(w *world, text string) *unstructured.Unstructured {
	w.t.Helper()
	keep := w.Set
	w.render(text)
	o := w.Set.Objects[0].DeepCopy()
	w.Set = keep
	o.SetLabels(nil)
	return o
}

func TestRaces(t *testing.T) { checkRaces(t, 3) }

// checkRaces modifies the given number of objects between planning and applying.
func checkRaces(t *testing.T, races int) {
	text := func(i int, color string) string {
		return fmt.Sprintf(`
apiVersion: apps/v1
kind: Deployment
metadata: {name: web-%d, namespace: NS, annotations: {color: %s}}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "web:1"}]}
`, i, color)
	}
	prepare := func(t *testing.T) (*world, *plan.Plan) {
		t.Helper()
		w := newWorld(t)
		all := func(color string) (texts []string) {
			for i := range races {
				texts = append(texts, text(i, color))
			}
			return texts
		}
		w.render(all("blue")...)
		w.syncOnce()
		w.render(all("green")...)
		return w, w.plan()
	}
	each := func(do func(i int)) {
		var all sync.WaitGroup
		for i := range races {
			all.Go(func() { do(i) })
		}
		all.Wait()
	}
	t.Run("changes to planned fields fail every object", func(t *testing.T) {
		w, p := prepare(t)
		each(func(i int) { w.patch(text(i, ""), `{"metadata":{"annotations":{"color":"red"}}}`) })
		_, err := w.sync(p)
		var moved *apply.MovedError
		if !errors.As(err, &moved) || len(moved.Items) != races {
			t.Fatalf("error %v", err)
		}
		each(func(i int) {
			if got := value(w.live(text(i, "")), "metadata", "annotations", "color"); got != "red" {
				t.Errorf("%d is %v", i, got)
			}
		})
	})
	t.Run("changes to status and unrelated metadata fail no object", func(t *testing.T) {
		w, p := prepare(t)
		each(func(i int) {
			w.patch(text(i, ""), `{"metadata":{"labels":{"seen-by":"somebody"},"annotations":{"note":"hello"}}}`)
			w.patch(text(i, ""), `{"status":{"observedGeneration":1,"replicas":1,"unavailableReplicas":1}}`, true)
		})
		done, err := w.sync(p)
		w.must(err)
		if n := len(written(done)); n != races {
			t.Errorf("%d were written", n)
		}
		each(func(i int) {
			live := w.live(text(i, ""))
			if value(live, "metadata", "annotations", "color") != "green" || value(live, "metadata", "annotations", "note") != "hello" {
				t.Errorf("%d is %v", i, live.GetAnnotations())
			}
		})
	})
}

const (
	widgetCRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.apply.example.com}
spec:
  group: apply.example.com
  names: {kind: Widget, plural: widgets, singular: widget, listKind: WidgetList}
  scope: Namespaced
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
`
	widget = `
apiVersion: apply.example.com/v1
kind: Widget
metadata: {name: one, namespace: NS}
`
)
