//go:build soak

package addons_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
)

// TestSoakStagedSequences runs random sequences, one per add-on, in batches that share two clusters and their
// faults. The simulated nodes record what ran, so the verdict does not rest on Fairlead's own status.
func TestSoakStagedSequences(t *testing.T) {
	parallelUnlessLong(t)

	// In two rounds, batch 1 draws every kind of action, and a kill in each cluster.
	batches := testutil.PickSize([]uint64{1}, seedsFrom(0, 4))
	perBatch := testutil.PickSize(5, 25)
	rounds := testutil.PickSize(2, 7)

	for _, batch := range batches {
		t.Run(fmt.Sprint(batch), func(t *testing.T) {
			s := &stagedSequences{pipeline: newPipeline(t, 6*time.Second, 2*time.Second, "5s"), tags: map[string][]string{}}
			s.random = rand.New(rand.NewPCG(37, batch)) // #nosec G404 -- a reproducible test
			for i := range perBatch {
				name := fmt.Sprintf("app-%d", i)
				s.names = append(s.names, name)
				s.define(name, "15s", "staging", "production")
			}
			s.converge("first")
			for round := range rounds {
				s.round(round)
			}
			s.converge("last")
			applied := 0
			for _, name := range s.names {
				s.checkSoaked(name)
				applied += len(s.production.history(name))
			}
			t.Logf("production applied %d changes", applied)
		})
	}
}

type stagedSequences struct {
	*pipeline
	random *rand.Rand
	names  []string
	// tags has the tags that were committed for each add-on.
	tags map[string][]string
}

func (s *stagedSequences) push(name, tag string) {
	s.tags[name] = append(s.tags[name], tag)
	s.setTag(name, tag)
}

// converge commits a good tag for every add-on, which must reach production.
func (s *stagedSequences) converge(tag string) {
	for _, name := range s.names {
		s.define(name, "5m", "staging", "production") // an overloaded machine must not roll back a good release
		s.push(name, tag)
	}
	s.commit()
	for _, name := range s.names {
		s.production.awaitTag(name, tag)
		s.define(name, "15s", "staging")
	}
}

func (s *stagedSequences) round(round int) {
	var broken []string
	for _, name := range s.names {
		switch tags := s.tags[name]; s.random.IntN(9) {
		case 0, 1:
			s.push(name, fmt.Sprint("good-", round))
		case 2:
			s.push(name, fmt.Sprint(crashTag, round))
		case 3:
			s.push(name, fmt.Sprint(failTag, round))
		case 4:
			s.push(name, tags[max(len(tags)-2, 0)])
		case 5:
			s.write(fmt.Sprintf("values/%s-%s.yaml", name, []string{"staging", "production"}[s.random.IntN(2)]), "note: round %d\n", round)
		case 6:
			broken = append(broken, name)
		}
	}
	s.write("README", "round %d\n", round)
	s.commit()
	s.pause()
	for _, name := range broken {
		s.staging.setBroken(name, true)
	}
	victim := []*stage{s.staging, s.production}[s.random.IntN(2)]
	component := []string{"worker", "api", "starter"}[s.random.IntN(3)]
	victim.kill(component)
	s.pause()
	victim.launch(component)
	// Health is sampled, so an outage lasts until staging has seen it.
	for _, name := range broken {
		s.staging.awaitAddon(name, "the outage is seen", func(st *addons.AddonStatus) bool { return st.Health.Status != addons.HealthHealthy })
		s.staging.setBroken(name, false)
	}
}

// pause lets the next event fall anywhere before or after the end of a soak.
func (s *stagedSequences) pause() { time.Sleep(time.Duration(s.random.Int64N(int64(2 * s.soak)))) }
