package pool

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/pools/proxylist"
)

// managed builds the snapshot of a Managed pool. members is a space-separated list of member names. Each name
// consists of hyphen-separated states, such as "old-retired-busy".
func managed(replicas, surge, unavailable int32, members string) *snapshot {
	s := &snapshot{now: time.Unix(1e9, 0), usage: map[string]usage{}, pool: &crawl.ProxyPool{Spec: crawl.ProxyPoolSpec{
		Replicas: &replicas, MaxSurge: new(intstr.FromInt32(surge)), MaxUnavailable: new(intstr.FromInt32(unavailable)),
	}}}
	for name := range strings.FieldsSeq(members) {
		m, use := managedMember(s.pool).proxy, usage{}
		m.Name, m.Status.Conditions = name, []metav1.Condition{{Type: crawl.ConditionReady, Status: metav1.ConditionTrue}}
		for state := range strings.SplitSeq(name, "-") {
			switch state {
			case "old":
				m.Labels[labelRevision], m.Spec.Port = "old", 8080
			case "edited":
				m.Labels[labelRevision], m.Spec.Port, m.Spec.MaxLeases, m.Spec.Rotating = "edited", crawl.DefaultPort, 7, true
				m.Spec.Attributes, m.Spec.HealthCheck, m.Spec.Replacement = nil, &crawl.HealthCheck{URL: "http://a.example"}, nil
			case "misconfigured":
				m.Status = crawl.ProxyStatus{Phase: crawl.PhaseProvisioning, Conditions: notReady(crawl.ReasonInvalidHealthCheck)}
			case "neverhealthy":
				m.Status = crawl.ProxyStatus{Phase: crawl.PhaseUnhealthy, Conditions: notReady(crawl.ReasonNeverHealthy)}
			case "NotProbed", "ProbeTargetDown", "BlockedByTarget", "RateLimited", "ExitUnknown", "InvalidHealthCheck":
				m.Status = crawl.ProxyStatus{Phase: crawl.PhaseProvisioning, Conditions: append(notReady(state),
					metav1.Condition{Type: crawl.ConditionHealthy, Status: metav1.ConditionUnknown, Reason: state})}
			case "NoAddress", "QuotaExceeded":
				m.Status = crawl.ProxyStatus{Phase: crawl.PhaseWaiting, Conditions: notReady(state)}
			case "pending":
				m.Status = crawl.ProxyStatus{}
			case "unhealthy":
				m.Status = crawl.ProxyStatus{Phase: crawl.PhaseUnhealthy}
			case "retired":
				m.Annotations = map[string]string{crawl.AnnotationRetiredAt: s.now.Format(time.RFC3339)}
			case "overdue":
				m.Annotations = map[string]string{crawl.AnnotationRetiredAt: s.now.Add(-time.Hour).Format(time.RFC3339)}
			case "expired":
				metav1.SetMetaDataAnnotation(&m.ObjectMeta, crawl.AnnotationExpired, "1")
				m.Spec.Replacement.MaxAge = &metav1.Duration{Duration: time.Hour}
				m.Status.Instances = []crawl.InstanceRecord{{Incarnation: 1}}
			case "successor":
				m.Annotations = map[string]string{annotationSuccessorOf: "expired"}
			case "replacing":
				m.Annotations[crawl.AnnotationReplace] = "max-age/1"
			case "unreadable":
				m.SetSelfLink("unreadable:spec.port")
			case "busy":
				use.leases = 1
			case "leasable":
				use.leasable = true
			}
		}
		if !strings.Contains(name, "unknown") {
			s.usage[name] = use
		}
		s.members = append(s.members, *m)
	}
	return s
}

func notReady(reason string) []metav1.Condition {
	return []metav1.Condition{{Type: crawl.ConditionReady, Status: metav1.ConditionFalse, Reason: reason, Message: "because of " + reason}}
}

func TestPlanReplicas(t *testing.T) {
	for name, tt := range map[string]struct {
		snapshot *snapshot
		want     string
	}{
		"steady":                      {managed(2, 1, 0, "new new"), "Ready"},
		"member restarts":             {managed(2, 1, 0, "new pending"), "Progressing"},
		"unreadable is not replaced":  {managed(2, 1, 1, "new old-unreadable"), "ProxiesFailing"},
		"unreadable is not edited":    {managed(1, 1, 1, "edited-unreadable"), "ProxiesFailing"},
		"unreadable displaces none":   {managed(1, 1, 1, "new unreadable"), "ProxiesFailing"},
		"unreadable is not deleted":   {managed(0, 1, 1, "overdue-unreadable"), "Ready"},
		"scale up":                    {managed(3, 1, 0, "new"), "Scaling, create 2"},
		"scale down":                  {managed(1, 1, 0, "busy idle pending unhealthy"), "ProxiesFailing, retire unhealthy, retire pending, retire idle"},
		"scale to zero":               {managed(0, 0, 0, "new old"), "RollingUpdate, retire new, retire old"},
		"surge first":                 {managed(3, 1, 0, "old old old"), "RollingUpdate, create 1"},
		"wait for the new proxy":      {managed(3, 1, 0, "old old old pending"), "RollingUpdate"},
		"replace one":                 {managed(3, 1, 0, "old-busy old-idle old-busy new"), "RollingUpdate, retire old-idle"},
		"drains count as surge":       {managed(3, 1, 0, "old old old-retired-busy new"), "RollingUpdate"},
		"no surge":                    {managed(2, 0, 0, "old old"), "RollingUpdate, retire old"},
		"stop on failure":             {managed(3, 1, 1, "old old new unhealthy"), "RolloutStalled"},
		"free quota for the surge":    {managed(3, 1, 1, "old old-busy new QuotaExceeded"), "RolloutStalled, retire old"},
		"edit in place":               {managed(2, 1, 1, "edited new"), "Progressing, update edited"},
		"no member ever passed":       {managed(2, 1, 1, "dead-unhealthy neverhealthy"), "NeverHealthy"},
		"invalid health check":        {managed(1, 1, 1, "misconfigured"), "InvalidHealthCheck"},
		"stop on a misconfiguration":  {managed(2, 1, 1, "old old misconfigured"), "RolloutStalled"},
		"wait for the first probe":    {managed(2, 1, 0, "old old NotProbed"), "RollingUpdate"},
		"stop while the URL is down":  {managed(2, 1, 1, "old old ProbeTargetDown"), "RolloutStalled"},
		"new pool, URL down":          {managed(1, 1, 1, "ProbeTargetDown"), "ProxiesFailing"},
		"roll back":                   {managed(2, 1, 0, "new new old-unhealthy"), "RollingUpdate, retire old-unhealthy"},
		"successor first":             {managed(1, 1, 1, "expired"), "RollingUpdate, create 1"},
		"expired member serves on":    {managed(2, 1, 1, "new expired pending"), "RollingUpdate"},
		"successor is Ready":          {managed(1, 1, 0, "expired new"), "RollingUpdate, retire expired"},
		"another member is unhealthy": {managed(2, 1, 1, "expired successor unhealthy"), "RolloutStalled, retire expired"},
		"successor is unhealthy":      {managed(2, 1, 1, "expired new successor-unhealthy"), "RolloutStalled"},
		"only one successor is Ready": {managed(2, 2, 1, "expired expired-busy pending successor"), "RollingUpdate, retire expired"},
		"expiries share the surge":    {managed(2, 1, 1, "expired retired-expired-busy new"), "RollingUpdate"},
		"successor has no quota":      {managed(1, 1, 0, "expired-replacing QuotaExceeded"), "ProxiesFailing, retire QuotaExceeded"},
		"delete only when unused":     {managed(0, 1, 0, "retired retired-busy retired-leasable retired-unknown overdue-busy"), "Ready, delete overdue-busy, delete retired"},
	} {
		p := tt.snapshot.plan()
		got := tt.snapshot.status(p, nil).Conditions[0].Reason
		if len(p.create) > 0 {
			got += fmt.Sprint(", create ", len(p.create))
		}
		for _, m := range p.update {
			got += ", update " + m.proxy.Name
		}
		for _, m := range p.retire {
			got += ", retire " + m.Name
		}
		for _, m := range p.remove {
			got += ", delete " + m.Name
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestASuccessorNamesTheMemberThatItReplaces(t *testing.T) {
	p := managed(3, 2, 0, "expired expired-busy new successor-pending").plan()

	if len(p.create) != 1 || p.create[0].proxy.Annotations[annotationSuccessorOf] != "expired-busy" {
		t.Errorf("creates %+v, want one successor of expired-busy", p.create)
	}
}

func TestAMemberThatFillsAVacancyIsNotASuccessor(t *testing.T) {
	var got []string
	for _, m := range managed(3, 1, 0, "expired expired-busy").plan().create {
		got = append(got, m.proxy.Annotations[annotationSuccessorOf])
	}

	if want := []string{"", "expired"}; !slices.Equal(got, want) {
		t.Errorf("creates successors of %q, want %q", got, want)
	}
}

func TestAutoscaledPoolWithoutReplicasKeepsItsSize(t *testing.T) {
	for limit, want := range map[int32]int{5: 0, 3: 1} {
		s := managed(4, 1, 1, "a b c d")
		s.pool.Status = s.status(s.plan(), nil)
		s.pool.Spec.Replicas = nil
		s.pool.Spec.Autoscale = &crawl.PoolAutoscale{Min: 1, Max: limit}

		if p := s.plan(); len(p.retire) != want || len(p.create) > 0 {
			t.Errorf("max %d: retires %d members and creates %d, want %d and 0", limit, len(p.retire), len(p.create), want)
		}
	}
}

func TestStalledRolloutNamesTheMemberAndItsCause(t *testing.T) {
	for member, want := range map[string]string{
		"ProbeTargetDown":    "Provisioning: because of ProbeTargetDown",
		"BlockedByTarget":    "Provisioning: because of BlockedByTarget",
		"RateLimited":        "Provisioning: because of RateLimited",
		"ExitUnknown":        "Provisioning: because of ExitUnknown",
		"InvalidHealthCheck": "Provisioning: because of InvalidHealthCheck",
		"NoAddress":          "Waiting: because of NoAddress",
		"neverhealthy":       "Unhealthy: because of NeverHealthy",
	} {
		s := managed(3, 1, 0, "old old old "+member)
		c := s.status(s.plan(), nil).Conditions[0]
		if got, want := c.Reason+": "+c.Message, "RolloutStalled: 3 of 3 proxies are Ready; "+member+" is "+want; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestUnlistedMembersDoNotCountAsReady(t *testing.T) {
	s := managed(0, 0, 0, "unlisted")
	s.pool.Spec = crawl.ProxyPoolSpec{List: &crawl.PoolListSource{}}
	s.source.list = &proxylist.List{Entries: []proxylist.Entry{{Scheme: "http", Host: "a.example", Port: 80}}}
	s.source.wanted = listMembers(s.pool, s.source.list.Entries)
	if got := s.status(s.plan(), nil); got.ReadyReplicas != 0 || got.DesiredReplicas != 1 {
		t.Errorf("%d of %d proxies are Ready, want 0 of 1", got.ReadyReplicas, got.DesiredReplicas)
	}
}

func TestExclusionAppliesWhileTheListIsUnavailable(t *testing.T) {
	s := managed(0, 0, 0, "kept excluded")
	s.pool.Spec = crawl.ProxyPoolSpec{List: &crawl.PoolListSource{Exclude: []crawl.PoolExclusion{{Address: "[2001:db8::1]:80"}}}}
	s.source.err = errSuperseded
	s.members[0].Spec.Endpoint = &crawl.Endpoint{Host: "2001:db8::1", Port: 81}
	s.members[1].Spec.Endpoint = &crawl.Endpoint{Host: "2001:db8::1", Port: 80}
	if p := s.plan(); len(p.retire) != 1 || p.retire[0] != &s.members[1] {
		t.Errorf("drains %v, want only the excluded member", p.retire)
	}
}

func TestAPoolSaysThatItExcludesItsWholeList(t *testing.T) {
	s := managed(0, 0, 0, "")
	s.pool.Spec = crawl.ProxyPoolSpec{List: &crawl.PoolListSource{Exclude: []crawl.PoolExclusion{{Address: "a.example:80"}}}}
	s.source.list = &proxylist.List{Entries: []proxylist.Entry{{Scheme: "http", Host: "a.example", Port: 80}}}
	s.source.wanted = listMembers(s.pool, s.source.list.Entries)

	ready := meta.FindStatusCondition(s.status(s.plan(), nil).Conditions, crawl.ConditionReady)
	if got, want := ready.Reason+": "+ready.Message, "AllExcluded: all proxies of the list are excluded (1)"; got != want {
		t.Errorf("Ready = %q, want %q", got, want)
	}
}

func TestOrphaningDeletionRetainsMembers(t *testing.T) {
	s := managed(1, 1, 0, "new")
	s.pool.DeletionTimestamp, s.pool.Finalizers = new(metav1.Now()), []string{metav1.FinalizerOrphanDependents}
	if p := s.plan(); len(p.remove) > 0 {
		t.Errorf("deletes %s", p.remove[0].Name)
	}
}

// A different name or revision would replace every member on upgrade.
func TestIdentitiesAreStable(t *testing.T) {
	pool := &crawl.ProxyPool{ObjectMeta: metav1.ObjectMeta{Name: "p"}}
	pool.Spec.Template.Spec.Provider = "process"
	if got := managedMember(pool).proxy.Labels[labelRevision]; got != "mdq5m972ss" {
		t.Errorf("revision = %s", got)
	}
	pool.Spec.Template.Spec = crawl.ProxyTemplateSpec{
		Provider: "gcp", Port: 8080, MaxLeases: 5, Attributes: map[string]string{"region": "eu"}, AuthSecretRef: &crawl.LocalSecretRef{Name: "login"},
		GCP:         &crawl.GCPSettings{Zone: "europe-west1-b", MachineType: "e2-micro", Image: "debian-12", Address: "ephemeral"},
		HealthCheck: &crawl.HealthCheck{URL: "https://a.example", ExpectedStatus: 200}, CloudInit: &crawl.CloudInit{UserData: "#cloud-config"},
	}
	if got := managedMember(pool).proxy.Labels[labelRevision]; got != "qdo20h88tp" {
		t.Errorf("revision of a full template = %s", got)
	}
	pool.Spec.Template.Spec = crawl.ProxyTemplateSpec{MaxLeases: 5}
	a := proxylist.Entry{Scheme: "http", Host: "a.example", Port: 80, Username: "u", Password: "1"}
	b := a
	b.Password = "2"
	for _, e := range []proxylist.Entry{a, b} {
		if members := listMembers(pool, []proxylist.Entry{e}); members["p-0om0andkp7"].revision != "atjobqssce" {
			t.Errorf("members = %v", members)
		}
	}
	if n := len(listMembers(pool, []proxylist.Entry{a, b})); n != 2 {
		t.Errorf("entries that differ only by password became %d members", n)
	}
}

func TestTemplateHasEveryProxyField(t *testing.T) {
	for field := range reflect.TypeFor[crawl.ProxySpec]().Fields() {
		if _, ok := reflect.TypeFor[crawl.ProxyTemplateSpec]().FieldByName(field.Name); !ok && field.Name != "Endpoint" {
			t.Errorf("add %s to ProxyTemplateSpec and fromTemplate", field.Name)
		}
	}
}

func TestLongListIsPlannedInTenBatchesOfBulkMembers(t *testing.T) {
	for size, want := range map[int]string{bulkAbove: "32 false", 300: "250 true", 5000: "500 true"} {
		s := managed(0, 0, 0, "")
		s.pool.Spec = crawl.ProxyPoolSpec{List: &crawl.PoolListSource{}}

		list, err := proxylist.Parse(fmt.Appendf(nil, "a.example:1-%d", size), "", "")
		if err != nil {
			t.Fatal(err)
		}
		s.source = source{list: list, wanted: listMembers(s.pool, list.Entries)}
		if p := s.plan(); fmt.Sprint(len(p.create), p.create[0].proxy.Bulk()) != want {
			t.Errorf("%d entries: a batch of %d, want %s", size, len(p.create), want)
		}
	}
}

func TestRetiredMemberSaysWhy(t *testing.T) {
	p := managed(0, 0, 0, "new old").plan()

	got := p.whyRetired(p.retire[0]) + "; " + p.whyRetired(p.retire[1])
	if want := "its pool was scaled down to 0; its pool's template changed"; got != want {
		t.Errorf("reasons = %q, want %q", got, want)
	}
}
