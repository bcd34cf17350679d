package promotion

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "example.com/fairlead/api/client"
)

// +kubebuilder:rbac:namespace=fairlead-system,groups="",resources=configmaps,verbs=get;create;update
// +kubebuilder:rbac:namespace=fairlead-system,groups="",resources=configmaps,resourceNames=fairlead-freeze,verbs=delete

// FreezeName names the ConfigMap whose existence freezes the add-ons.
const FreezeName = "fairlead-freeze"

// FreezeSwitch stores the freeze in Kubernetes, so that it needs neither git nor Temporal.
type FreezeSwitch struct {
	// Client must bypass the cache.
	Client    client.Client
	Namespace string
}

// Get returns the state of the freeze.
func (s FreezeSwitch) Get(ctx context.Context) (api.Freeze, error) {
	stored := s.configMap()
	err := s.Client.Get(ctx, client.ObjectKeyFromObject(stored), stored)
	if apierrors.IsNotFound(err) {
		return api.Freeze{}, nil
	}
	if err != nil {
		return api.Freeze{}, fmt.Errorf("read the freeze from ConfigMap %s/%s: %w", s.Namespace, FreezeName, err)
	}
	return freezeOf(stored), nil
}

// Set starts a freeze, or replaces the reason of the current one.
func (s FreezeSwitch) Set(ctx context.Context, reason, who string) (api.Freeze, error) {
	stored := s.configMap()
	stored.Data = map[string]string{"reason": reason, "who": who}
	err := s.Client.Create(ctx, stored)
	if apierrors.IsAlreadyExists(err) {
		err = s.Client.Update(ctx, stored)
	}
	if err != nil {
		return api.Freeze{}, fmt.Errorf("write the freeze to ConfigMap %s/%s: %w", s.Namespace, FreezeName, err)
	}
	return freezeOf(stored), nil
}

// Clear ends the freeze, and reports whether there was one.
func (s FreezeSwitch) Clear(ctx context.Context) (bool, error) {
	err := s.Client.Delete(ctx, s.configMap())
	if client.IgnoreNotFound(err) != nil {
		return false, fmt.Errorf("end the freeze by deleting ConfigMap %s/%s: %w", s.Namespace, FreezeName, err)
	}
	return err == nil, nil
}

func (s FreezeSwitch) configMap() *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: FreezeName}}
}

func freezeOf(stored *corev1.ConfigMap) api.Freeze {
	return api.Freeze{Frozen: true, Reason: stored.Data["reason"], Who: stored.Data["who"], Since: stored.CreationTimestamp.UTC()}
}
