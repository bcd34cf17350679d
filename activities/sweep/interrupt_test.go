package sweep

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

type interruptible struct {
	*backend
	notices map[string]string
}

func (i interruptible) Interruptions(context.Context) (map[string]string, error) {
	return i.notices, nil
}

func TestInterruptionNoticeRequestsAReplacement(t *testing.T) {
	identified := editProxy(func(p *crawl.Proxy) { p.Status.ProviderID = "i-" + p.Name })
	p, b, _ := inMemory(t,
		aPair("spared", identified),
		aPair("ready", identified),
		aPair("queued", identified, reason(wire.ReasonReplacementPending), annotated(crawl.AnnotationReplace, "by hand")),
		aPair("draining", identified, phase(crawl.PhaseDraining)),
		aPair("paused", identified, annotated(crawl.AnnotationPaused, "true")),
	)
	p.Provider = interruptible{b, map[string]string{"i-ready": "why", "i-queued": "why", "i-draining": "why", "i-paused": "why", "i-foreign": "why"}}
	if r, err := p.Sweep(t.Context(), wire.SweepInput{}); err != nil || r.Problem != "" {
		t.Fatalf("Sweep = %+v, %v", r, err)
	}
	proxies, err := listProxies(t.Context(), p.Live)
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, proxy := range proxies {
		if request := proxy.ReplaceAsked(); request != "" {
			got[proxy.Name] = request
		}
	}
	want := map[string]string{"ready": "interrupted/i-ready why", "queued": "interrupted/i-queued why"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("requests (-want +got):\n%s", diff)
	}
}
