package attention

import (
	"maps"
	"slices"
	"strings"
	"time"

	coordination "k8s.io/api/coordination/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// annotationWarning holds the warning of one replica, after that replica's identity.
	annotationWarning = "fairlead.rendimiento.ai/warning"
	// annotationWarningStamp changes each time that the replica repeats its warning.
	annotationWarningStamp = "fairlead.rendimiento.ai/warning-stamp"
)

// observedStamp is a warning's stamp, and when this process first read it.
type observedStamp struct {
	stamp string
	at    time.Time
}

func (h *Heartbeat) warning() string {
	if h.Warning == nil {
		return ""
	}

	return h.Warning()
}

// withWarning returns a copy of annotations with this replica's warning, or else with that of another replica that still
// repeats it. The replicas' clocks may differ, so the stamp only has to change; its time is not compared.
func (h *Heartbeat) withWarning(annotations map[string]string, stored *coordination.Lease) map[string]string {
	key := client.ObjectKeyFromObject(stored)
	warning := stored.Annotations[annotationWarning]
	stamp := stored.Annotations[annotationWarningStamp]

	if h.stamps == nil {
		h.stamps = map[client.ObjectKey]observedStamp{}
	}

	if h.stamps[key].stamp != stamp {
		h.stamps[key] = observedStamp{stamp: stamp, at: h.Now()}
	}

	annotations = maps.Clone(annotations)
	own := h.Identity + ": "

	switch {
	case h.warned != "":
		annotations[annotationWarning] = own + h.warned
		annotations[annotationWarningStamp] = h.Now().Format(time.RFC3339Nano)
	case warning != "" && !strings.HasPrefix(warning, own) && h.Now().Sub(h.stamps[key].at) < beatExpiry:
		annotations[annotationWarning] = warning
		annotations[annotationWarningStamp] = stamp
	}

	return annotations
}

// warningsOf returns the distinct warnings of a component's heartbeats.
func warningsOf(leases []coordination.Lease) string {
	var warnings []string

	for i := range leases {
		if warning := leases[i].Annotations[annotationWarning]; warning != "" {
			warnings = append(warnings, warning)
		}
	}

	return strings.Join(slices.Compact(warnings), "; ")
}
