package timeline

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

func messagesOf(entries []api.Activity) (messages []string) {
	for _, e := range entries {
		messages = append(messages, e.Action+"/"+e.Outcome+" "+e.Message)
	}
	return messages
}

func TestDeathsAreRecordedWithTheirReason(t *testing.T) {
	old := &crawl.Proxy{}
	var entries []api.Activity
	for _, phase := range []crawl.Phase{"Provisioning", "Ready", "Unhealthy", "Unhealthy", "Ready", "Provisioning", "Failed"} {
		p := &crawl.Proxy{Status: crawl.ProxyStatus{Phase: phase, Conditions: []metav1.Condition{{Type: "Ready", Message: "why"}}}}
		entries, old = append(entries, entriesForUpdate(old, p, time.Time{})...), p
	}
	want := []string{"health/Failed Unhealthy: why", "health/Succeeded Ready again", "health/Failed Provisioning: why", "health/Failed Failed: why"}
	if diff := cmp.Diff(want, messagesOf(entries)); diff != "" {
		t.Error(diff)
	}
}

func TestAPoolEditNamesItsFieldsButNoText(t *testing.T) {
	old := &crawl.ProxyPool{Spec: crawl.ProxyPoolSpec{Template: crawl.ProxyTemplate{Spec: crawl.ProxyTemplateSpec{Provider: "kvm"}}}}
	p := old.DeepCopy()
	p.Generation++
	p.Spec.Template.Spec = crawl.ProxyTemplateSpec{Port: 8080, CloudInit: &crawl.CloudInit{UserData: "c4nary"}}
	want := []string{"edit/ changed spec.template.spec.cloudInit.userData, spec.template.spec.port to 8080, spec.template.spec.provider (removed)"}
	if diff := cmp.Diff(want, messagesOf(entriesForUpdate(old, p, time.Time{}))); diff != "" {
		t.Error(diff)
	}
}

func TestFlappingProxiesDoNotFloodTheTimeline(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	r := &Recorder{Now: func() time.Time { return now }}
	stored := map[string]int{}
	for range time.Hour / flushInterval {
		now = now.Add(flushInterval)
		for _, e := range summarize(r.paceHealth([]api.Activity{{Action: api.ActionHealth, Kind: "Proxy", Name: "a"}, {Action: api.ActionScale}})) {
			stored[e.Action]++
		}
	}
	if diff := cmp.Diff(map[string]int{api.ActionHealth: healthBurst + 11, api.ActionScale: 1200}, stored); diff != "" {
		t.Error(diff)
	}
}
