//go:build soak

package render_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/addons/render"
)

func TestSoakRunawayChartFailsOnlyItsRender(t *testing.T) {
	const canary = "canary-of-the-values"

	loops := func(r *renderer) { r.Timeout = 2 * time.Second }
	for name, c := range map[string]struct {
		template string
		change   func(*renderer)
		is       error
		says     string
	}{
		"a template that calls tpl on itself": {
			template: `{{ define "t" }}{{ tpl "{{ include \"t\" . }}" . }}{{ end }}{{ tpl .Values.self . }}`,
			change:   func(r *renderer) { r.MaxMemory = 4 << 30 }, // the race detector needs more memory
			is:       isolate.ErrRecursion, says: "a template includes or calls itself without end",
		},
		"a template that loops": {
			template: `{{ range until 2000 }}{{ range until 2000 }}{{ range until 2000 }}{{ end }}{{ end }}{{ end }}`,
			change:   loops, is: isolate.ErrTime, says: "takes too long",
		},
		"a template that makes a list of a billion": {template: `{{ range until 1000000000 }}{{ end }}`, is: isolate.ErrMemory, says: "memory"},
		"a template that allocates bit by bit": {
			template: `{{ $d := dict }}{{ range $i := until 100000 }}{{ $_ := set $d (toString $i) (repeat 100000 "x") }}{{ end }}`,
			is:       isolate.ErrMemory, says: "memory",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRenderer(t, c.change)
			began := time.Now()
			_, _, _, err := r.Chart(t.Context(), chartOf(t, c.template), request(t, func(req *render.Request) {
				req.Values = map[string]any{"self": `{{ tpl .Values.self . }}`, "password": canary}
				req.Secrets = [][]byte{[]byte(canary)}
			}))
			if !errors.Is(err, c.is) || !strings.Contains(err.Error(), c.says) || !strings.Contains(err.Error(), "release shop") {
				t.Errorf("got error %v", err)
			}
			if err != nil && (strings.Contains(err.Error(), canary) || len(err.Error()) > 300) {
				t.Errorf("the error contains a secret or is too long: %v", err)
			}
			if took := time.Since(began); took > 30*time.Second {
				t.Errorf("it took %s", took)
			}
			r.Timeout = 0 // the next render has to start a child, which can be slow
			if _, _, _, err := r.Chart(t.Context(), chartOf(t, configMap), request(t, nil)); err != nil {
				t.Errorf("the next render: %v", err)
			}
		})
	}
}

func TestSoakChildMatchesInProcessRender(t *testing.T) { compareWithInProcess(t, charts(t)) }
