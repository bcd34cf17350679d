package backup

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// checkGit finds the Addons that a GitSync of the cluster would remove again. The command may have no access to the
// repository, but the GitSync has: it recreates every Addon that git defines.
func (p *plan) checkGit() {
	for _, o := range ofKind(p.create, kindAddon) {
		live := p.live[gitSyncOf(o)]
		replaced := slices.ContainsFunc(p.replace, func(g *object) bool { return idOf(g) == gitSyncOf(o) })
		var sync addons.GitSync
		if live == nil || replaced || runtime.DefaultUnstructuredConverter.FromUnstructured(live.Object, &sync) != nil {
			continue
		}
		file, _, _ := strings.Cut(o.GetAnnotations()[addons.AnnotationSource], "@")
		switch status := &sync.Status; {
		case status.Commit == p.commits[sync.Name] && !slices.Contains(status.Removed, o.GetName()):
			// Git has not changed since the backup.
		case status.Commit == "", status.ProblemOf(o.GetName()) != "":
			p.warn("GitSync %s removes %s again if git no longer has %s; its last sync did not show whether git does", sync.Name, idOf(o), file)
		default:
			p.conflict(o, fmt.Sprintf("would be removed again: GitSync %s has synced commit %.7s without it.\n    "+
				"To get it back: kubectl delete gitsync %[1]s (its Addons stay), revert the commit that deleted %[3]s, and restore with --only gitsync/%[1]s",
				sync.Name, status.Commit, file))
		}
	}
}

// gitNotes says what the GitSyncs that the restore creates will do next.
func (p *plan) gitNotes() (lines []string) {
	for _, g := range ofKind(slices.Concat(p.create, p.replace), kindGitSync) {
		lines = append(lines, fmt.Sprintf("note     GitSync %s then syncs its branch, so what git has changed or removed since commit %.7s is changed or removed again",
			g.GetName(), stringAt(g, "status", "commit")))
	}
	return lines
}
