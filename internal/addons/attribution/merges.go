package attribution

import (
	"encoding/json"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// mergesAnnotation holds a GitSync's Merges.
const mergesAnnotation = "fairlead.rendimiento.ai/merged-proposals"

// maxMerges keeps the annotation below 30 KiB.
const maxMerges = 100

// Merge is a proposal that was merged. A squash gives its commit the author of the pull request, which is Fairlead's
// account, and a title that anyone may have changed. So only this record reliably names the person.
type Merge struct {
	// Commits are those that the host has created for the merge.
	Commits []string `json:"commits"`
	Author  string   `json:"author"`
	URL     string   `json:"url"`
}

// Merges lists merged proposals, oldest first.
type Merges []Merge

// MergesOf returns the latest merged proposals of a GitSync.
func MergesOf(g *addons.GitSync) (all Merges) {
	_ = json.Unmarshal([]byte(g.Annotations[mergesAnnotation]), &all) // without a record, a commit speaks for itself
	return all
}

// Of returns the merge that has created a commit, or the zero Merge.
func (all Merges) Of(commit string) Merge {
	for _, m := range all {
		if slices.Contains(m.Commits, commit) {
			return m
		}
	}

	return Merge{}
}

// Record adds m to the annotations of g.
func (m Merge) Record(g *addons.GitSync) {
	all := append(MergesOf(g), m)
	value, _ := json.Marshal(all[max(0, len(all)-maxMerges):]) // strings always encode
	metav1.SetMetaDataAnnotation(&g.ObjectMeta, mergesAnnotation, string(value))
}
