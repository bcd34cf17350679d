package look

import (
	"context"
	"fmt"
	"strings"

	"github.com/Masterminds/semver/v3"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/plan"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

// downgrade describes a version range that now resolves to a lower version although it still
// allows the applied one, which means that nobody asked for the downgrade.
func downgrade(a *addons.Addon, applied kept.Render, l *Look) string {
	helm, next := a.Spec.Source.Helm, l.Render
	if helm == nil || l.Rollback.Revision > 0 || strings.TrimSuffix(applied.Revision, applied.Version) != strings.TrimSuffix(next.Revision, next.Version) {
		return ""
	}
	allowed, err1 := semver.NewConstraint(helm.Version)
	from, err2 := semver.NewVersion(applied.Version)
	to, err3 := semver.NewVersion(next.Version)
	if err1 != nil || err2 != nil || err3 != nil || !to.LessThan(from) || !allowed.Check(from) {
		return ""
	}
	return fmt.Sprintf("the range %s now resolves to %s, which downgrades %s: restore that version in the repository, or approve", helm.Version, next.Version, applied.Version)
}

// abandonedSecrets describes the Secrets that a change of the release name or namespace prunes.
func abandonedSecrets(applied kept.Render, l *Look) string {
	var secrets []string
	for _, item := range l.Plan.Items {
		if item.Action == plan.Prune && item.ID.Group == "" && item.ID.Kind == "Secret" {
			secrets = append(secrets, item.ID.String())
		}
	}
	if len(secrets) == 0 || !renamed(applied, l.Render) {
		return ""
	}
	from, to := applied.Release, l.Render.Release
	return fmt.Sprintf("changing the release from %s/%s to %s/%s deletes %s", from.Namespace, from.Name, to.Namespace, to.Name, some(secrets, ", ", maxSummary))
}

// missingDependencies warns of the dependencies of a running add-on that were deleted.
func (l *Looker) missingDependencies(ctx context.Context, a *addons.Addon) (string, error) {
	var missing []string
	for _, d := range a.Spec.DependsOn {
		var other addons.Addon
		err := l.Neighbours.Live.Get(ctx, client.ObjectKey{Name: d.Name}, &other)
		if client.IgnoreNotFound(err) != nil {
			return "", fmt.Errorf("read Addon %s: %w", d.Name, err)
		}
		if err != nil || !other.DeletionTimestamp.IsZero() {
			missing = append(missing, d.Name)
		}
	}
	if len(missing) == 0 {
		return "", nil
	}
	return "depends on " + strings.Join(missing, ", ") + ", which was removed", nil
}
