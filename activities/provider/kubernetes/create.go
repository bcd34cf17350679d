package kubernetes

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/internal/pkg/kube"
)

// Create creates the pod and, if the proxy has a login, its Secret. It returns
// the pod if it already exists.
func (p *Provider) Create(ctx context.Context, req provider.Request) (provider.Instance, error) {
	suffix, err := p.checkPlace(ctx, req.ID)
	if err == nil {
		err = p.checkRequest(req)
	}
	if err != nil {
		return provider.Instance{}, err
	}
	pod, err := p.pod(req)
	if err != nil {
		return provider.Instance{}, err
	}
	if pod.OwnerReferences, err = p.controller(ctx, req); err != nil {
		return provider.Instance{}, classify("create", req.ID, err)
	}

	// The dry run for Autopilot fails if the pod exists. That case is handled below.
	if err := client.IgnoreAlreadyExists(p.adaptToPlatform(ctx, pod)); err != nil {
		return provider.Instance{}, classify("create", req.ID, err)
	}

	if err := provider.Overdue(ctx); err != nil {
		return provider.Instance{}, fmt.Errorf("create pod %s/%s: %w: %w", pod.Namespace, pod.Name, err, provider.ErrTransient)
	}
	err = p.client.Create(ctx, pod, kube.FieldOwner)
	if apierrors.IsAlreadyExists(err) {
		pod, err = p.existing(ctx, req)
	}
	if err != nil {
		return provider.Instance{}, classify("create", req.ID, err)
	}
	// The pod is created first, so that it can own the Secret. In the opposite order, an interrupted call would
	// leak the Secret.
	if err := p.ensureUsers(ctx, req, pod); err != nil {
		return provider.Instance{}, classify("create the Secret of", req.ID, err)
	}
	return observe(pod, suffix), nil
}

func (p *Provider) checkRequest(req provider.Request) error {
	if req.Owner.ClusterID != p.clusterID {
		return fmt.Errorf("instance %s/%s is for cluster %q, but this provider serves cluster %q: %w",
			req.Place, req.Name, req.Owner.ClusterID, p.clusterID, provider.ErrPermanent)
	}
	return nil
}

// existing returns the pod that already has the requested name. If the legacy operator (Fairlead's predecessor)
// created that pod for the same Proxy, the pod is adopted. It is an error if the pod belongs to another owner.
func (p *Provider) existing(ctx context.Context, req provider.Request) (*corev1.Pod, error) {
	var pod corev1.Pod
	if err := p.client.Get(ctx, key(req.ID), &pod); err != nil {
		if apierrors.IsNotFound(err) {
			return nil, fmt.Errorf("the previous pod was just deleted: %w", provider.ErrTransient)
		}
		return nil, err
	}
	if adoptable(&pod) && pod.Labels[labelLegacyUID] == req.Owner.UID {
		return &pod, p.adopt(ctx, req, &pod)
	}
	if !p.owned(&pod) || pod.Labels[labelUID] != req.Owner.UID {
		return nil, fmt.Errorf("pod %s/%s exists and does not belong to Proxy %s/%s (labels %v): rename or remove it: %w",
			pod.Namespace, pod.Name, req.Owner.Namespace, req.Owner.Name, pod.Labels, provider.ErrPermanent)
	}
	return &pod, nil
}

// ensureUsers creates the password Secret, if the pod mounts one.
func (p *Provider) ensureUsers(ctx context.Context, req provider.Request, pod *corev1.Pod) error {
	if req.Credentials == nil || !pod.DeletionTimestamp.IsZero() || !mountsUsers(pod) {
		return nil
	}
	s, err := p.usersSecret(req, pod)
	if err != nil {
		return err
	}
	if err = p.client.Create(ctx, s, kube.FieldOwner); !apierrors.IsAlreadyExists(err) {
		return err
	}
	if current, err := p.deleteStaleUsers(ctx, req, pod); current || err != nil {
		return err
	}
	return p.client.Create(ctx, s, kube.FieldOwner)
}

// deleteStaleUsers deletes the Secret that a previous pod left behind. The garbage collector may be deleting it
// too, so a missing Secret is not an error. If the Secret already belongs to the given pod, deleteStaleUsers
// retains it and returns true.
func (p *Provider) deleteStaleUsers(ctx context.Context, req provider.Request, pod *corev1.Pod) (current bool, err error) {
	var stored corev1.Secret
	err = p.client.Get(ctx, key(req.ID), &stored)
	switch {
	case err != nil:
		return false, client.IgnoreNotFound(err)
	case !p.owned(&stored) || stored.Labels[labelUID] != req.Owner.UID:
		return false, fmt.Errorf("a Secret %s/%s exists that does not belong to this Proxy: rename or remove it: %w",
			stored.Namespace, stored.Name, provider.ErrPermanent)
	case len(stored.OwnerReferences) == 1 && stored.OwnerReferences[0].UID == pod.UID:
		return true, nil
	}
	// Delete the previous pod's Secret instead of reusing it, because its credentials may be outdated.
	return false, client.IgnoreNotFound(p.client.Delete(ctx, &stored, withUID(stored.UID)))
}

func mountsUsers(pod *corev1.Pod) bool {
	for _, v := range pod.Spec.Volumes {
		if v.Secret != nil && v.Secret.SecretName == pod.Name {
			return true
		}
	}
	return false
}
