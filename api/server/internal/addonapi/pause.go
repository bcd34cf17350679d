package addonapi

import (
	"context"
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/status/timeline"
)

// annotationPausedBy names who paused an add-on through the API. A pause without it belongs to kubectl or to an
// unfinished restore, so Resume leaves it in place.
const annotationPausedBy = "rendimiento.ai/paused-by"

// pauseAddon sets the pause annotation, or removes it for a DELETE request. It does not use git.
func (s store) pauseAddon(w http.ResponseWriter, r *http.Request) error {
	addon, err := s.getForUpdate(r, "pause add-ons")
	if err != nil {
		return err
	}

	patch := client.MergeFrom(addon.DeepCopy())
	wasPaused := addon.Annotations[addons.AnnotationPaused] == "true"

	if r.Method == http.MethodDelete {
		delete(addon.Annotations, addons.AnnotationPaused)
		delete(addon.Annotations, annotationPausedBy)
	} else if !wasPaused {
		metav1.SetMetaDataAnnotation(&addon.ObjectMeta, addons.AnnotationPaused, "true")
		addon.Annotations[annotationPausedBy] = httpapi.CallerOf(r).Name
	}

	if wasPaused != (addon.Annotations[addons.AnnotationPaused] == "true") {
		timeline.AttributePause(addon, httpapi.CallerOf(r).Name)
	}

	ctx, cancel := context.WithTimeout(r.Context(), httpapi.KubeWriteTimeout)
	defer cancel()

	if err := s.objects.Patch(ctx, addon, patch, kube.FieldOwner); err != nil {
		return err
	}

	httpapi.Respond(w, http.StatusOK, viewOfAddon(addon))

	return nil
}
