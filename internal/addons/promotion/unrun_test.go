package promotion

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestUnrunInputsThatDoNotFitTheStatusStillCount(t *testing.T) {
	const inputs = 200

	for want, until := range map[standing]*metav1.Time{
		untested:         nil,
		soaking:          {Time: noon.Add(-time.Minute)},
		soakedAndRunning: {Time: noon.Add(-time.Hour)},
	} {
		var s addons.AddonStatus

		for i := range inputs {
			s.Unrun = append(s.Unrun, addons.UnrunInput{WorkloadInput: addons.WorkloadInput{Input: fmt.Sprint("CronJob/job", i)}, Until: until})
			s.Fit()
		}

		report := stagingWith("running: tag=1")
		theirs := &report.Addons[0]
		theirs.Unrun = s.Unrun
		d := newEvidence(Judge{Report: report, Soak: time.Hour}, theirs, &theirs.Content.ContentHistory, Rendering{}, nil)

		for i := range inputs {
			f := finding{standing: soakedAndRunning}
			f.InputOf = PartID(fmt.Sprint("CronJob/job", i))

			if got := d.requireRun(f, 0).standing; got != want {
				t.Fatalf("input %d, unrun until %v: standing = %v, want %v", i, until, got, want)
			}
		}
	}
}
