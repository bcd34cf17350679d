package promotion

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// In each case, staging soaks db=b, which each cluster joins with its name, and then fails with the next commit.
// Digests cannot show which of that commit's values failed, or whether production's joined field has it.
func TestNoOverrideExcusesAFailingCommit(t *testing.T) {
	for name, c := range map[string]struct {
		// theirSources and theirRenders are staging's three versions. The others are production's running and proposed one.
		theirSources, theirRenders string
		sources, renders           [2]string
	}{
		"a shared value fails beside an unrelated override": {
			"db=a, db=b, db=b pool=bad own=1", "url=s/a sidecar=a, url=s/b sidecar=b, url=s/b sidecar=bad",
			[2]string{"db=a", "db=b pool=bad"}, [2]string{"url=p/a sidecar=a", "url=p/b?bad sidecar=b"},
		},
		"a shared value also changes another field": {
			"db=a v=0 own=1, db=b v=0 own=1, db=b v=1 own=2 pool=bad", "url=s/a v=1, url=s/b v=1, url=s/b v=2 sidecar=bad",
			[2]string{"db=a v=0", "db=b v=1 pool=bad"}, [2]string{"url=p/a v=0", "url=p/b?bad v=1"},
		},
		"production lacks the field that failed": {
			"db=a, db=b, db=b pool=bad own=1", "url=s/a, url=s/b, url=s/b sidecar=bad",
			[2]string{"db=a", "db=b pool=bad"}, [2]string{"url=p/a", "url=p/b?bad"},
		},
		"production does not change the field that failed": {
			"db=a pool=5, db=b pool=5, db=b pool=bad own=1", "url=s/a sidecar=5, url=s/b sidecar=5, url=s/b sidecar=bad",
			[2]string{"db=a pool=5", "db=b pool=bad"}, [2]string{"url=p/a?5 sidecar=5", "url=p/b?bad sidecar=5"},
		},
		"staging overrides nothing": {
			"db=a, db=b, db=b pool=bad", "url=s/a sidecar=a, url=s/b sidecar=b, url=s/b sidecar=bad",
			[2]string{"db=a", "db=b pool=bad"}, [2]string{"url=p/a sidecar=a", "url=p/b?bad sidecar=b"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			judge := Judge{Cluster: "staging", Report: failingStaging(c.theirSources, c.theirRenders), Soak: time.Hour, Git: line{}}

			got, err := judge.Verdict(t.Context(), Change{
				Addon: "shop", FirstCommit: "m", LastCommit: "o", Now: noon,
				Running: sets.KeySet(inputsOf(c.sources[0])), Inputs: inputsOf(c.sources[1]),
				Rendered: &Rendering{Running: plainFields(c.renders[0]), Proposed: plainFields(c.renders[1])},
			})
			if err != nil || got.Cause != addons.HoldRejected {
				t.Errorf("verdict = %+v, %v; want the cause Rejected", got, err)
			}
		})
	}
}

// failingStaging returns the report of a cluster that has soaked two versions, and rolled back the third.
func failingStaging(sources, renders string) Report {
	reportOf := func(list string) Report {
		versions := strings.Split(list, ", ")

		return stagingWith("soaked: "+versions[0], "soaked: "+versions[1], "degraded: "+versions[2])
	}

	report := reportOf(sources)
	a := &report.Addons[0]
	a.RolledBack = true
	a.Rendered = &reportOf(renders).Addons[0].Content.ContentHistory
	a.Rendered.Format = WholeFormat

	for i := range a.Rendered.Records {
		source := &a.Content.Records[i]
		source.At.Time = source.At.Add(time.Duration(i) * 2 * time.Hour)
		a.Rendered.Records[i].At = source.At
		a.Rendered.Records[i].Hash = source.Hash
	}

	return report
}

func plainFields(text string) (fields []Field) {
	for digest, name := range inputsOf(text) {
		fields = append(fields, Field{Digest: digest, Name: name, Kind: PlainField})
	}

	return fields
}
