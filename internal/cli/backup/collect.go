package backup

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/setstore"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/api/kube"
	"example.com/fairlead/internal/pkg/origin"
)

// collect reads everything but the cooldowns. It also returns the references to missing objects.
// Secrets are read last, so that they include every stored set that a status names.
func collect(ctx context.Context, c client.Reader, system string) (f *file, dangling []id, err error) {
	f = &file{header: header{formatName, formatVersion}, Created: time.Now().UTC().Truncate(time.Second), SystemNamespace: system}
	if f.Objects, _, err = listOwn(ctx, c); err != nil {
		return nil, nil, err
	}
	f.Objects = slices.DeleteFunc(f.Objects, func(o *object) bool { return o.GetDeletionTimestamp() != nil })
	if f.ClusterID, err = clusterID(ctx, c, ofKind(f.Objects, kindProxy)); err != nil {
		return nil, nil, err
	}
	referenced := references(f.Objects, system)
	data, err := listData(ctx, c, append(sorted(referenced), id{kind: kindSecret, namespace: system}))
	if err != nil {
		return nil, nil, err
	}
	for _, id := range sorted(data) {
		o := data[id]
		if ownedByAddon := o.GetLabels()[addons.LabelAddon] != ""; !ownedByAddon && (referenced[id] || id.namespace == system && isSetting(o)) {
			f.Objects = append(f.Objects, o)
		}
	}
	for _, o := range f.Objects {
		o.SetManagedFields(nil)
	}
	return f, slices.DeleteFunc(sorted(referenced), func(id id) bool { return data[id] != nil }), nil
}

// isSetting reports whether an object of the system namespace is a Secret that neither Kubernetes,
// Helm nor another controller creates.
func isSetting(o *object) bool {
	generated := []string{string(corev1.SecretTypeServiceAccountToken), "helm.sh/release.v1"}
	return o.GroupVersionKind() == kindSecret && !slices.Contains(generated, secretType(o)) &&
		o.GetLabels()["app.kubernetes.io/managed-by"] != "Helm" && len(o.GetOwnerReferences()) == 0
}

// clusterID returns the ID on the instances. Workers that run with --cluster-id record it only
// on the Proxies.
func clusterID(ctx context.Context, c client.Reader, proxies []*object) (string, error) {
	own, _, err := kube.ClusterID(ctx, c)
	best := own
	for _, p := range proxies {
		switch recorded := origin.Of(p).Cluster; recorded {
		case own:
			return own, err
		case "":
		default:
			best = recorded
		}
	}
	return best, err
}

// checkKey rejects a backup whose Addons could not be restored, as with a wrong system namespace.
func (f *file) checkKey() error {
	synced := slices.ContainsFunc(f.Objects, func(o *object) bool { return stringAt(o, "status", "sets", "inventory") != "" })
	key := id{kindSecret, f.SystemNamespace, setstore.KeySecret}
	if synced && !slices.ContainsFunc(f.Objects, func(o *object) bool { return idOf(o) == key }) {
		return fmt.Errorf("%s, the key of the release histories, does not exist; check --system-namespace", key)
	}
	return nil
}
