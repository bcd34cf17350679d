//go:build soak

package cluster_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/health"
	"example.com/fairlead/internal/addons/workload"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// Four workloads have the same selector. The expectations come from each pod's image, which names its workload and
// version, and which Fairlead does not read.
func TestSoakVerdictsAgreeWithKubernetesControllers(t *testing.T) {
	config := startWorkloadControllers(t)

	for seed := range testutil.PickSize[uint64](2, 20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()

			random := rand.New(rand.NewPCG(seed, 0))
			s := newShop(t, config)
			verdicts := map[addons.HealthStatus]int{}

			for s.step = range shopSteps {
				for _, a := range s.apps {
					verdicts[s.compare(a)]++
				}

				s.disturb(random)
			}

			t.Log("verdicts:", verdicts)
		})
	}
}

// disturb makes one random change.
func (s *shop) disturb(random *rand.Rand) {
	a := s.apps[random.IntN(len(s.apps))]
	action := []string{"roll out", "roll out", "scale", "configure", "drain", "evict", "crash"}[random.IntN(7)]
	n := random.IntN(60)
	pods := slices.DeleteFunc(s.podsOf(a), func(p corev1.Pod) bool { return p.Status.Phase == corev1.PodFailed })

	switch {
	case action == "roll out": // versions recur, so some rollouts are rollbacks
		a.version = []string{"v1", "v2", "crashes", "hangs"}[n%4]
		s.patch(s.live(a), `{"spec":{"template":{"spec":{"containers":[{"name":"main","image":%q}]}}}}`, a.image())
	case action == "scale":
		s.scale(a, n%(shopNodes+1))
	case action == "configure":
		s.configured = s.step + 1
	case len(pods) == 0:
	case action == "drain":
		s.must(client.IgnoreNotFound(s.Delete(s.t.Context(), &pods[n%len(pods)])))
	case action == "evict":
		s.report(&pods[n%len(pods)], workload.Evicted)
	case action == "crash":
		s.report(&pods[n%len(pods)], workload.Failing)
	}

	s.t.Logf("step %d: %s %s, which should have %d pods", s.step, action, a.image(), a.replicas)
}

// judgement is what health, rollback and promotion know about a workload.
type judgement struct {
	Health       addons.HealthStatus
	All, Current map[workload.State][]string
	NamesCrash   bool
	RanSettings  bool
}

// compare judges a workload as soon as its status counts its pods, which may be in the middle of a rollout. It tries
// again only if the workload or its pods changed meanwhile, and never because the verdict is wrong.
func (s *shop) compare(a *shopApp) addons.HealthStatus {
	var got, want judgement

	eventually.Until(s.t, "the controller reports the pods of "+a.image(), func() bool {
		s.runKubelet(a)

		live := s.live(a)
		pods := s.podsOf(a)
		want = s.expect(a, pods)

		// A pod without a grace period is terminating only for an instant.
		terminating := slices.ContainsFunc(pods, func(p corev1.Pod) bool { return p.DeletionTimestamp != nil })
		if terminating || !s.isReported(a, live, want) {
			return false
		}

		got = s.judge(a)

		return cmp.Equal(pods, s.podsOf(a)) && live.GetResourceVersion() == s.live(a).GetResourceVersion()
	})

	if diff := cmp.Diff(want, got); diff != "" {
		s.t.Fatalf("%s %s with %d replicas (-want +got):\n%s", a.Kind, a.image(), a.replicas, diff)
	}

	return got.Health
}

func (s *shop) judge(a *shopApp) judgement {
	ctx := account.With(s.t.Context(), &addons.Addon{Status: addons.AddonStatus{
		Sets: &addons.Sets{}, Releases: []addons.ReleaseRecord{{Outcome: addons.OutcomeSucceeded, Healthy: true}},
	}})
	aged := stepClock{s, time.Now().Add(-2 * time.Minute)}

	verdict, err := health.Check(ctx, aged, s.RESTMapper(), []health.Owned{a.Owned}, health.Options{})
	s.must(err)

	live, pods, err := workload.Read(ctx, aged, a.Kind, a.Namespace, a.Name)
	s.must(err)

	census := workload.Count(live, pods, time.Now())
	input := addons.WorkloadInput{Namespace: a.Namespace, Workload: a.Kind + "/" + a.Name, Input: "ConfigMap/settings"}

	return judgement{
		Health: verdict.Status, All: census.All, Current: census.Current,
		NamesCrash: strings.Contains(verdict.Message, "CrashLoopBackOff"), RanSettings: workload.HasRun(ctx, aged, input, time.Now()),
	}
}

// expect applies the table of workloads in docs/addons/reference.md.
func (s *shop) expect(a *shopApp, pods []corev1.Pod) judgement {
	want := judgement{Health: addons.HealthHealthy, All: map[workload.State][]string{}, Current: map[workload.State][]string{}}

	for _, p := range pods {
		state, reported := s.states[p.UID]
		if !reported {
			state = workload.Starting
		}

		want.All[state] = append(want.All[state], p.Name)

		if p.Spec.Containers[0].Image == a.image() {
			want.Current[state] = append(want.Current[state], p.Name)
		}

		if state == workload.Serving && s.born[p.UID] >= s.configured {
			want.RanSettings = true
		}
	}

	serving := len(want.All[workload.Serving])
	fails := len(want.All[workload.Failing]) > 0
	want.NamesCrash = fails

	switch {
	case fails && 2*(serving+len(want.All[workload.Starting])) < a.replicas,
		len(want.Current[workload.Failing]) > 0 && len(want.Current[workload.Failing]) == countActive(want.Current),
		len(want.All[workload.Evicted]) > 0 && 2*serving < a.replicas:
		want.Health = addons.HealthDegraded
	case fails, 2*serving < a.replicas:
		want.Health = addons.HealthProgressing
	}

	return want
}

func countActive(pods map[workload.State][]string) int {
	return len(pods[workload.Serving]) + len(pods[workload.Starting]) + len(pods[workload.Failing])
}
