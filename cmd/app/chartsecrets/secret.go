package chartsecrets

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

const (
	labelComponent = "app.kubernetes.io/component"
	// annotationCreator tells the chart that no revision of the release has the Secret in its manifest.
	annotationCreator = "fairlead.rendimiento.ai/created-by"
)

// secret is a Secret with changes that may not have been written yet.
type secret struct {
	*corev1.Secret

	stored *corev1.Secret
}

func (s *secret) exists() bool { return s.stored.ResourceVersion != "" }

// read returns the Secret of a component, or an empty one of the given type. Either has the metadata that it needs.
func (k *Keeper) read(ctx context.Context, component string, secretType corev1.SecretType) (*secret, error) {
	stored, err := k.Kube.Secrets(k.Namespace).Get(ctx, k.name(component), metav1.GetOptions{})

	switch {
	case apierrors.IsNotFound(err):
		stored = &corev1.Secret{Type: secretType}
		stored.Name = k.name(component)
		stored.Annotations = map[string]string{annotationCreator: "starter"}
	case err != nil:
		return nil, fmt.Errorf("read Secret %s/%s: %w", k.Namespace, k.name(component), err)
	}

	s := &secret{Secret: stored.DeepCopy(), stored: stored}
	if s.Data == nil {
		s.Data = map[string][]byte{}
	}

	s.Labels = labels.Merge(map[string]string{
		"app.kubernetes.io/name":       "fairlead",
		"app.kubernetes.io/instance":   k.Release,
		"app.kubernetes.io/managed-by": "Helm",
		labelComponent:                 component,
	}, s.Labels)

	s.Annotations = labels.Merge(map[string]string{
		"helm.sh/resource-policy": "keep",
		// Argo CD would otherwise prune a Secret that has the release's label, but is not in its render.
		"argocd.argoproj.io/sync-options":    "Prune=false",
		"argocd.argoproj.io/compare-options": "IgnoreExtraneous",
	}, s.Annotations)

	return s, nil
}

// write stores the changes, if there are any. It fails if someone else has written the Secret since it was read.
func (k *Keeper) write(ctx context.Context, s *secret) (err error) {
	var written *corev1.Secret

	switch {
	case !s.exists():
		written, err = k.Kube.Secrets(k.Namespace).Create(ctx, s.Secret, metav1.CreateOptions{})
	case !equality.Semantic.DeepEqual(s.Secret, s.stored):
		written, err = k.Kube.Secrets(k.Namespace).Update(ctx, s.Secret, metav1.UpdateOptions{})
	default:
		return nil
	}

	if err != nil {
		return fmt.Errorf("write Secret %s/%s: %w", k.Namespace, s.Name, err)
	}

	k.Log.Info("wrote a generated Secret", "secret", s.Name)

	s.Secret = written.DeepCopy()
	s.stored = written

	return nil
}

func (k *Keeper) name(component string) string { return k.Prefix + "-" + component }
