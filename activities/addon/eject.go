package addon

import (
	"context"
	"errors"
	"fmt"

	"helm.sh/helm/v3/pkg/release"
	helmtime "helm.sh/helm/v3/pkg/time"

	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/setstore"
	"example.com/fairlead/activities/outcome"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/account"
	"example.com/fairlead/temporal/wire"
)

// exporter is an optional extension of look.Sources. It converts an applied render to a Helm release record.
type exporter interface {
	Export(ctx context.Context, a *addons.Addon, applied kept.Render) (*release.Release, error)
}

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

func (a *Activities) eject(ctx context.Context, o *addons.Addon) error {
	sources, ok := a.Look.Sources.(exporter)
	history := o.Status.ReleaseHistory()
	if !ok || len(history) == 0 || o.Status.Sync != nil || o.Status.Sets == nil {
		return permanent{errors.New("the add-on has no completed release")}
	}
	applied, err := a.Store.Render(ctx, o.Name, setstore.Digest(o.Status.Sets.Render))
	if err != nil {
		return err
	}
	record, err := sources.Export(ctx, o, applied)
	if err != nil {
		return err
	}
	now := helmtime.Time{Time: a.Now()}
	record.Version = int(history[len(history)-1].Number)
	record.Info = &release.Info{
		FirstDeployed: now, LastDeployed: now, Status: release.StatusDeployed,
		Description: "Ejected from Fairlead add-on " + o.Name + " (" + string(o.UID) + ")",
	}
	return a.Look.Cluster.AddHelmReleaseContext(ctx, record)
}
