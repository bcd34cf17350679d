package addon

import (
	"context"
	"errors"
	"fmt"

	"helm.sh/helm/v3/pkg/release"
	helmtime "helm.sh/helm/v3/pkg/time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// EjectToHelm writes a Helm release record for the applied render, so that Helm can manage the release from now
// on. It is idempotent.
func (a *Activities) EjectToHelm(ctx context.Context, ref wire.AddonRef) error {
	_, stop := startHeartbeat(ctx)
	defer stop()
	o, found, err := a.get(ctx, ref)
	if err != nil {
		return err
	}
	if !found || !o.Ejects() {
		return fmt.Errorf("%w: Addon %s is not being ejected", outcome.ErrSuperseded, ref)
	}
	if err := a.eject(account.With(ctx, o), o); err != nil {
		err = permanentIfRefusal(o, err)
		return classify(fmt.Errorf("eject to Helm: %w; to delete the Addon without a Helm record, remove the annotation %s", err, addons.AnnotationEject))
	}
	return nil
}

// ejectRefusal dry-runs the eject of o, and returns why it would fail, or "". The API waits for this result before
// it deletes the Addon or its definition, because a deletion cannot be taken back.
func (a *Activities) ejectRefusal(ctx context.Context, o *addons.Addon) string {
	if _, err := a.checkedRecord(account.With(ctx, o), o); err != nil {
		return classify(err).Error()
	}
	return ""
}

func (a *Activities) eject(ctx context.Context, o *addons.Addon) error {
	record, err := a.checkedRecord(ctx, o)
	if err != nil {
		return err
	}

	return a.Previewer.Cluster.AddHelmRelease(ctx, record)
}

// checkedRecord returns Helm's record of the applied release, after a dry run of its writes has succeeded.
func (a *Activities) checkedRecord(ctx context.Context, o *addons.Addon) (*release.Release, error) {
	history := o.Status.ReleaseHistory()
	if len(history) == 0 || o.Status.Sync != nil || o.Status.Sets == nil {
		return nil, permanent{errors.New("the add-on has no completed release")}
	}

	applied, err := a.Store.SetsOf(o).Render(ctx)
	if err != nil {
		return nil, err
	}

	record, err := a.Previewer.Sources.Export(ctx, o, applied)
	if err != nil {
		return nil, err
	}
	now := helmtime.Time{Time: a.Now()}
	record.Version = int(history[len(history)-1].Number)
	record.Info = &release.Info{
		FirstDeployed: now, LastDeployed: now, Status: release.StatusDeployed,
		Description: "Ejected from Fairlead add-on " + o.Name + " (" + string(o.UID) + ")",
	}

	return record, a.Previewer.Cluster.CheckHelmRelease(ctx, record)
}
