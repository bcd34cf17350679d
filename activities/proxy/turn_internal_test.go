package proxy

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

func TestDrainByThePoolRevivesNoTurn(t *testing.T) {
	p := &crawl.Proxy{Status: crawl.ProxyStatus{Sequence: 9, Phase: crawl.PhaseDraining}}
	if turnEnded(p, 5) {
		t.Error("the turn of a proxy that drains for its replacement has ended, want it held")
	}

	metav1.SetMetaDataAnnotation(&p.ObjectMeta, crawl.AnnotationRetiredAt, "2026-03-01T12:00:00Z")

	if !turnEnded(p, 5) {
		t.Error("a member that its pool drains holds a turn, want it ended")
	}
}
