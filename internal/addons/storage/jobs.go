package storage

import (
	"encoding/json"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/plan"
)

// A Job with a TTL leaves no trace in the cluster, so only its inventory entry keeps it from running again. The status
// gets a new inventory only after a sync's last write, which a failure, a crash or a newer change may prevent. Until
// then, an annotation amends the inventory.

// annotationWrittenJobs on an Addon holds a writtenJobs as JSON.
const annotationWrittenJobs = "fairlead.rendimiento.ai/written-jobs"

// writtenJobs has the entries of the Jobs that were written while the status had this inventory and time of the last
// sync. It is void in any other status, because each later inventory derives from the amended one.
type writtenJobs struct {
	Inventory  string       `json:"inventory"`
	LastSynced *metav1.Time `json:"lastSynced,omitempty"`
	Jobs       Inventory    `json:"jobs"`
}

// RecordJob amends the inventory of a, whose status must have one, with a Job that has just been written. The caller
// stores a's annotations.
func RecordJob(a *addons.Addon, job plan.Owned) {
	record := writtenJobs{Inventory: a.Status.Sets.Inventory, LastSynced: a.Status.LastSynced, Jobs: writtenJobsOf(a).WithJobs(Inventory{job})}
	data, _ := json.Marshal(record) // it has only strings, numbers and a time, so encoding cannot fail

	metav1.SetMetaDataAnnotation(&a.ObjectMeta, annotationWrittenJobs, string(data))
}

// WithJobs returns a copy of i in which the Jobs with a TTL are as `newer` lists them.
func (i Inventory) WithJobs(newer Inventory) Inventory {
	i = slices.Clone(i)

	for _, job := range newer {
		if job.Content == "" {
			continue
		}

		switch at := slices.IndexFunc(i, func(o plan.Owned) bool { return o.ID == job.ID }); {
		case at < 0:
			i = append(i, job)
		case i[at].Content != job.Content:
			i[at] = job
		}
	}

	return i
}

// writtenJobsOf returns the amendments to the inventory in a's status.
func writtenJobsOf(a *addons.Addon) Inventory {
	var record writtenJobs

	_ = json.Unmarshal([]byte(a.Annotations[annotationWrittenJobs]), &record) // a missing or damaged annotation records none

	if s := &a.Status; s.Sets == nil || record.Inventory != s.Sets.Inventory || !record.LastSynced.Equal(s.LastSynced) {
		return nil
	}

	return record.Jobs
}
