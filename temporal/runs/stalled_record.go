package runs

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// This file, with stalled_*.go, finds the workflows whose task keeps failing, as after a panic or a downgrade. Temporal
// lists them as running, and they cannot report the problem in their object's status.
//
// A worker notes which workflow tasks it receives again (StallSuspects), checks only those workflows (stalled_inspect.go), and
// records the stalled ones in a ConfigMap (StallDetector). A task that waits in a queue is therefore never a suspect, and
// a sound installation makes no request to Temporal. The search attribute TemporalReportedProblems would need server 1.30.

// MaxStalledPerKind limits the workflows of one kind that are checked and recorded, because a downgrade can stall a whole fleet.
const MaxStalledPerKind = 20

const dataKey = "workflows.json"

// StalledWorkflow describes a stalled workflow.
type StalledWorkflow struct {
	Cause string    `json:"cause"`
	Since time.Time `json:"since"`
}

// WorkflowKind returns the first segment of a workflow ID, which an operation shares with its object's workflow.
func WorkflowKind(id string) string {
	kind, _, _ := strings.Cut(id, "/")

	return kind
}

// ReadStalled returns the recorded workflows by ID, and their ConfigMap, which has no resource version if it does not exist.
func ReadStalled(ctx context.Context, c client.Reader, key client.ObjectKey) (map[string]StalledWorkflow, *corev1.ConfigMap, error) {
	record := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name}}
	if err := c.Get(ctx, key, record); client.IgnoreNotFound(err) != nil {
		return nil, nil, fmt.Errorf("read ConfigMap %s: %w", key, err)
	}

	var workflows map[string]StalledWorkflow

	_ = json.Unmarshal([]byte(record.Data[dataKey]), &workflows) // the workers rebuild a damaged record

	return workflows, record, nil
}

// write fails if another worker has changed the record since it was read.
func write(ctx context.Context, c client.Writer, record *corev1.ConfigMap, workflows map[string]StalledWorkflow) error {
	data, _ := json.Marshal(workflows) // strings and Temporal's times always encode
	record.Data = map[string]string{dataKey: string(data)}

	if record.ResourceVersion == "" {
		return c.Create(ctx, record)
	}

	return c.Update(ctx, record)
}
