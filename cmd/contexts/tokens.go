package contexts

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// tokens are the API's tokens in one Secret.
type tokens struct{ operator, read string }

// readTokens returns at least one token, and calls warn if it is only the read token. With auth.existingSecret, the chart
// requires no other.
func (r *release) readTokens(ctx context.Context, pod corev1.Pod, warn func(...any)) (tokens, error) {
	name := tokenSecretOf(pod)

	found, err := r.tokensIn(ctx, name)
	if apierrors.IsForbidden(err) {
		return r.readCopy(ctx, pod, warn)
	}

	if err == nil && found.operator == "" {
		warn(fmt.Sprintf("warning: this context can only read, because the Secret %s/%s has no key operator", r.namespace, name))
	}

	return found, err
}

// readCopy returns the chart's copy of the read token, for a user who may not get the Secret with all tokens.
func (r *release) readCopy(ctx context.Context, pod corev1.Pod, warn func(...any)) (tokens, error) {
	name := pod.Annotations[annotationReadToken]
	forChanges := fmt.Sprintf("permission to get secrets/%s in namespace %s, whose operator token equals cluster-admin", tokenSecretOf(pod), r.namespace)

	if pod.Labels[labelComponent] != componentAPI { // only that pod names the copy
		return tokens{}, fmt.Errorf("release %s/%s has no API pod", r.namespace, r.name)
	}

	if name == "" {
		return tokens{}, fmt.Errorf("to read, store a read token with `fairlead context add`; the release has no Secret with only that token, "+
			"because its chart is older or it sets auth.existingSecret. Otherwise you are missing %s", forChanges)
	}

	found, err := r.tokensIn(ctx, name)

	switch {
	case apierrors.IsForbidden(err):
		return tokens{}, fmt.Errorf("missing permission to get secrets/%s in namespace %s, which is enough to read. Changes need %s", name, r.namespace, forChanges)
	case apierrors.IsNotFound(err):
		return tokens{}, fmt.Errorf("%w; the release's starter creates it, so check that pod. Changes need %s", err, forChanges)
	case err == nil:
		warn(fmt.Sprintf("warning: this context can only read, because you may not get the Secret %s/%s", r.namespace, tokenSecretOf(pod)))
	}

	return found, err
}

func (r *release) tokensIn(ctx context.Context, name string) (tokens, error) {
	secret, err := r.kube.CoreV1().Secrets(r.namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return tokens{}, fmt.Errorf("read the API's tokens in namespace %s: %w", r.namespace, err)
	}

	found := tokens{operator: strings.TrimSpace(string(secret.Data["operator"])), read: strings.TrimSpace(string(secret.Data["read"]))}
	if found == (tokens{}) {
		return tokens{}, fmt.Errorf("the Secret %s/%s has neither the key operator nor read; use your own token with `fairlead context add`", r.namespace, name)
	}

	return found, nil
}

// tokenSecretOf returns the name of the Secret from which an API pod or a worker reads its tokens.
func tokenSecretOf(p corev1.Pod) string {
	for _, v := range p.Spec.Volumes {
		switch {
		case v.Name != tokensVolume:
		case v.Secret != nil:
			return v.Secret.SecretName
		case v.Projected != nil && len(v.Projected.Sources) > 0 && v.Projected.Sources[0].Secret != nil:
			return v.Projected.Sources[0].Secret.Name
		}
	}

	return ""
}
