package preview

import (
	"context"
	"fmt"
	"strings"

	"github.com/Masterminds/semver/v3"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/storage"
)

// downgrade returns a message if the version range now resolves to a lower version, although the range
// still allows the applied one. The user did not request such a downgrade, so it needs approval.
func downgrade(a *addons.Addon, applied storage.Render, pv *Preview) string {
	wanted := a.Spec.Source.Versioned()

	// The revision of an artifact has a digest, and no name.
	chartOf := func(r storage.Render) string {
		withoutDigest, _, _ := strings.Cut(r.Revision, "@")
		return strings.TrimSuffix(withoutDigest, r.Version)
	}

	next := pv.Render
	if wanted == nil || pv.Rollback.Revision > 0 || chartOf(applied) != chartOf(next) {
		return ""
	}

	// An artifact's version is its tag, which has an underscore for the plus sign of build metadata.
	allowed, err1 := semver.NewConstraint(wanted.Version)
	from, err2 := semver.NewVersion(strings.ReplaceAll(applied.Version, "_", "+"))
	to, err3 := semver.NewVersion(strings.ReplaceAll(next.Version, "_", "+"))

	if err1 != nil || err2 != nil || err3 != nil || !to.LessThan(from) || !allowed.Check(from) {
		return ""
	}

	return fmt.Sprintf("the range %s now resolves to %s, which downgrades %s: restore that version in the repository, or approve", wanted.Version, next.Version, applied.Version)
}

// abandonedSecrets returns a message if the plan changes the Helm release's name or namespace and also prunes
// Secrets. The message lists those Secrets.
func abandonedSecrets(applied storage.Render, pv *Preview) string {
	var secrets []string
	for _, item := range pv.Plan.Items {
		if item.Action == plan.Prune && item.ID.Group == "" && item.ID.Kind == "Secret" {
			secrets = append(secrets, item.ID.String())
		}
	}

	if len(secrets) == 0 || !renamed(applied, pv.Render) {
		return ""
	}
	from := applied.Release
	to := pv.Render.Release
	return fmt.Sprintf("changing the release from %s/%s to %s/%s deletes %s", from.Namespace, from.Name, to.Namespace, to.Name, joinLimited(secrets, ", ", maxSummary))
}

// missingDependencies returns a warning that names the Addons in spec.dependsOn that do not exist or are being
// deleted. It returns "" if there are none.
func (pv *Previewer) missingDependencies(ctx context.Context, a *addons.Addon) (string, error) {
	var missing []string
	for _, d := range a.Spec.DependsOn {
		var other addons.Addon

		err := pv.Directory.Live.Get(ctx, client.ObjectKey{Name: d.Name}, &other)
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
