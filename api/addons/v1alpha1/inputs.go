package v1alpha1

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"
)

// Inputs hashes everything that triggers a reconcile: the generation, the deletion state, the annotations prefixed
// with this API group (rendimiento.ai/), and the existence and readiness of each dependency. The parameter `ready`
// maps the name of each existing dependency to its readiness. The content of Secrets and sources is not included;
// periodic sweeps detect those changes.
func (a *Addon) Inputs(ready map[string]bool) string {
	inputs := struct {
		Generation  int64
		Deleting    bool
		Annotations map[string]string
		Ready       map[string]bool
	}{
		Generation:  a.Generation,
		Deleting:    !a.DeletionTimestamp.IsZero(),
		Annotations: map[string]string{},
		Ready:       map[string]bool{},
	}
	for k, v := range a.Annotations {
		if strings.HasPrefix(k, GroupVersion.Group+"/") {
			inputs.Annotations[k] = v
		}
	}
	if !inputs.Deleting { // a deletion does not wait for dependencies
		for _, d := range a.Spec.DependsOn {
			if isReady, exists := ready[d.Name]; exists {
				inputs.Ready[d.Name] = isReady
			}
		}
	}
	// Marshal sorts map keys, and cannot fail for these types.
	data, _ := json.Marshal(inputs)
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:8])
}

// Released reports whether the Addon is being deleted and only other controllers' finalizers remain. Its workflow
// has then finished permanently.
func (a *Addon) Released() bool {
	return !a.DeletionTimestamp.IsZero() && !slices.Contains(a.Finalizers, Finalizer)
}
