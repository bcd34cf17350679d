package backup

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// chartAPI selects the Service of the API that the Helm chart installs.
var chartAPI = client.MatchingLabels{"app.kubernetes.io/name": "fairlead", "app.kubernetes.io/component": "api"}

// followInstallation moves the timeline and the system Secrets to the namespace of the cluster's only Helm release,
// which would not read them anywhere else. It leaves a backup with add-ons alone, because they can refer to the system
// namespace by name.
func (p *plan) followInstallation(ctx context.Context, c client.Reader) error {
	if slices.ContainsFunc(p.Objects, func(o *object) bool { return o.GroupVersionKind() == kindAddon || o.GroupVersionKind() == kindGitSync }) {
		return nil
	}
	var services corev1.ServiceList
	if err := c.List(ctx, &services, chartAPI); err != nil {
		return fmt.Errorf("find Fairlead's namespace: %w", err)
	}
	if len(services.Items) != 1 || services.Items[0].Namespace == p.SystemNamespace {
		return nil
	}
	installed, referenced := services.Items[0].Namespace, references(p.Objects, p.SystemNamespace)
	for _, o := range ofKind(p.Objects, kindSecret) {
		if o.GetNamespace() == p.SystemNamespace && !referenced[idOf(o)] {
			o.SetNamespace(installed)
		}
	}
	p.warn("Fairlead is installed in namespace %s, so the timeline and the system Secrets are restored there instead of in %s", installed, p.SystemNamespace)
	p.SystemNamespace = installed
	return nil
}
