// Package attribution records on an Addon which commit changed it. That commit differs from the one that the GitSync
// read when later commits of the same push changed other files.
package attribution

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
)

// Annotation holds a Commit, or Unknown. It is absent if the commit that the GitSync read made the change itself.
const Annotation = "rendimiento.ai/changed-by"

// SupersededAnnotation lists the commits that changed an Addon since it was last synced, newest first and separated by
// spaces, without the one that Of returns. It is set only for commit statuses.
const SupersededAnnotation = "fairlead.rendimiento.ai/superseded-commits"

// SuspensionAnnotation holds the Commit that last set or cleared spec.suspend.
const SuspensionAnnotation = "fairlead.rendimiento.ai/suspension"

// Unknown replaces a Commit in an annotation if the search for it has failed or timed out.
const Unknown = "unknown"

// Commit is a commit that changed an add-on. Author and Subject are single lines.
type Commit struct{ ID, Author, Subject string }

// String returns the value of Annotation.
func (c Commit) String() string { return c.ID + "\n" + c.Author + "\n" + c.Subject }

// Fingerprint hashes content, for the search for the commit that changed it. Content that cannot be read equals no
// other, which ends the search.
func Fingerprint(content []byte, err error) string {
	if err != nil {
		return rand.Text()
	}
	return fmt.Sprintf("%x", sha256.Sum256(content))
}

// Of returns the commit that last changed a. It is empty for an Addon that does not come from git, or if the commit is Unknown.
func Of(a *addons.Addon) Commit {
	if c := parse(a.Annotations[Annotation]); c.ID != "" || a.Annotations[Annotation] == Unknown {
		return c
	}
	_, id := a.DefinedIn()
	return Commit{id, a.Annotations[addons.AnnotationCommitAuthor], a.Annotations[addons.AnnotationCommitSubject]}
}

// Suspension returns the commit that last suspended or resumed a. It is empty if none is known.
func Suspension(a *addons.Addon) Commit { return parse(a.Annotations[SuspensionAnnotation]) }

// Suspending returns the commit that set spec.suspend, or nil.
func (r Repos) Suspending(a *addons.Addon) *api.CommitRef {
	if !a.Spec.Suspend {
		return nil
	}
	return r.describe(a, Suspension(a), true)
}

func parse(annotation string) Commit {
	if lines := strings.SplitN(annotation, "\n", 3); len(lines) == 3 {
		return Commit{lines[0], lines[1], lines[2]}
	}
	return Commit{}
}
