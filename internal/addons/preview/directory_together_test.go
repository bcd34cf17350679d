package preview_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// In each case, the other add-on cannot be rendered.
func TestPruneWaitsOnlyForAddonsThatChangedWithIt(t *testing.T) {
	now := time.Now()
	byHand := func(name string, ago time.Duration) *addons.Addon {
		a := addonOf(name, "main")
		a.Spec.Source.Git.Repo, a.CreationTimestamp = "https://git.test/"+name, metav1.NewTime(now.Add(-ago))
		a.Status.ObservedGeneration = map[string]int64{"shop": 1, "web": 2}[name] // shop's edit is being planned
		return a
	}
	fromGit := func(name, commit string, ago time.Duration) *addons.Addon {
		a := byHand(name, ago)
		a.Spec.Source.Git.Revision = strings.Repeat(commit, 40)
		a.Labels, a.Annotations = map[string]string{addons.LabelGitSync: "main"}, map[string]string{addons.AnnotationSource: "a.yaml@" + commit}
		return a
	}
	fromArtifact := func(name, commit, digest string) *addons.Addon {
		a := fromGit(name, commit, 24*time.Hour)
		a.Spec.Source = addons.AddonSource{OCI: &addons.OCISource{Repo: "oci://registry.test/all", Digest: digest, Path: name}}
		a.Status.ObservedGeneration = a.Generation
		return a
	}
	digest := "sha256:" + strings.Repeat("0", 64)
	repinned := fromGit("web", "2", 0)
	repinned.Annotations[addons.AnnotationUnchangedSince] = "1"
	inErrorFor(time.Minute)(repinned)
	edited := fromGit("shop", "2", time.Hour)
	edited.ManagedFields = []metav1.ManagedFieldsEntry{{
		Manager: "fairlead", Operation: metav1.ManagedFieldsOperationUpdate, APIVersion: addons.GroupVersion.String(),
		Time: &metav1.Time{Time: now}, FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1(`{"f:spec":{}}`),
	}}
	for name, tt := range map[string]struct {
		me, other *addons.Addon
		waits     bool
	}{
		"the same commit":               {fromGit("shop", "2", 0), fromGit("web", "2", time.Minute), true},
		"an earlier commit":             {fromGit("shop", "2", 0), fromGit("web", "1", 0), false},
		"before the last edit":          {edited, fromGit("web", "1", time.Minute), false},
		"only moved to the same commit": {fromGit("shop", "2", 0), repinned, false},
		"a later commit":                {fromGit("shop", "2", time.Minute), fromGit("web", "3", 0), true},
		"the same moved tag":            {fromArtifact("shop", "2", ""), fromArtifact("web", "1", ""), true},
		"a digest, which cannot move":   {fromArtifact("shop", "2", digest), fromArtifact("web", "1", digest), false},
		"a later edit":                  {byHand("shop", time.Hour), byHand("web", 30*time.Minute), true},
		"an edit just before":           {byHand("shop", 0), byHand("web", time.Minute), true},
		"an older edit":                 {byHand("shop", 0), byHand("web", 10*time.Minute), false},
	} {
		tt.other.Status.Phase = addons.PhaseError
		got, err := othersOf(t, tt.me, &fixedSource{fail: errors.New("no such chart")}, tt.other).Takes(t.Context(), settingsID)
		if got.Doubt != tt.waits || err != nil {
			t.Errorf("%s: %+v, %v; want Doubt = %t", name, got, err, tt.waits)
		}
	}
}

func TestPruneIsOverdueOnlyIfItHasWaited(t *testing.T) {
	for pending, want := range map[time.Duration]bool{time.Minute: false, 2 * time.Hour: true} {
		me := addonOf("shop", "main", inErrorFor(pending))
		other := addonOf("web", "main", inErrorFor(90*time.Minute))

		got, err := othersOf(t, me, &fixedSource{fail: errors.New("no such chart")}, other).Takes(t.Context(), settingsID)
		if got.Doubt || strings.Contains(got.Overdue, "the add-on web") != want || err != nil {
			t.Errorf("pending for %s: %+v, %v; want no doubt, and overdue = %t", pending, got, err, want)
		}
	}
}

func TestPruneWaitsForUnappliedDefinitions(t *testing.T) {
	me := addonOf("shop", "main")
	me.Annotations = map[string]string{addons.AnnotationPruneWaitsFor: "addons/a.yaml\naddons/b.yaml"}
	got, err := othersOf(t, me, &fixedSource{}).Takes(t.Context(), settingsID)
	if !got.Doubt || !strings.Contains(got.Note, "addons/a.yaml, addons/b.yaml") || err != nil {
		t.Errorf("%+v, %v; want a doubt that names the files", got, err)
	}
}
