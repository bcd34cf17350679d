package workload

import (
	"context"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/cli-utils/pkg/kstatus/status"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
)

// templatePaths locates the pod templates. Jobs and Pods are missing, because they are healthy only once they run.
var templatePaths = map[string][]string{
	"Deployment.apps":  {"spec", "template"},
	"StatefulSet.apps": {"spec", "template"},
	"DaemonSet.apps":   {"spec", "template"},
	"CronJob.batch":    {"spec", "jobTemplate", "spec", "template"},
}

// Inputs returns the values that the pods of a render get only at their start. The values may be secret.
func Inputs(objects []manifest.Object) map[addons.WorkloadInput][]any {
	byName := map[string]manifest.Object{}

	for _, o := range objects {
		if !mask.IsNameDerived(o.Derived) { // the names enter the status
			byName[path.Join(o.GetNamespace(), o.ID().GroupKind.String(), o.GetName())] = o
		}
	}

	inputs := map[addons.WorkloadInput][]any{}

	for _, o := range byName {
		at, isWorkload := templatePaths[o.ID().GroupKind.String()]
		if !isWorkload {
			continue
		}

		node, _, _ := unstructured.NestedFieldNoCopy(o.Object, at...)
		fields, _ := node.(map[string]any)

		var template corev1.PodTemplateSpec

		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &template) // the API server has accepted it

		self := o.GetKind() + "/" + o.GetName()
		inputs[addons.WorkloadInput{Namespace: o.GetNamespace(), Workload: self, Input: self}] = []any{fields}

		readAtStart(&template.Spec, func(input string, key ...string) {
			id := addons.WorkloadInput{Namespace: o.GetNamespace(), Workload: self, Input: input}

			if source, rendered := byName[path.Join(id.Namespace, input)]; rendered {
				for _, section := range []string{"data", "stringData", "binaryData"} {
					value, _, _ := unstructured.NestedFieldNoCopy(source.Object, append([]string{section}, key...)...)
					inputs[id] = append(inputs[id], value)
				}
			}
		})
	}

	return inputs
}

// HasRun reports whether one of the workload's own pods serves with the present value of an input. It returns false if a
// read fails.
func HasRun(ctx context.Context, reader client.Reader, in addons.WorkloadInput, now time.Time) bool {
	live, pods, err := Read(ctx, reader, path.Dir(in.Workload), in.Namespace, path.Base(in.Workload))
	if err != nil {
		return false
	}

	var input client.Object = live

	if in.Input != in.Workload {
		input = &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: path.Dir(in.Input)}}
		if reader.Get(ctx, client.ObjectKey{Namespace: in.Namespace, Name: path.Base(in.Input)}, input) != nil {
			return false
		}
	}

	changed := lastWrite(input)
	count := func(field string) int { return status.GetIntField(live.Object, ".status."+field, 0) }

	switch {
	case live.GetKind() == "CronJob": // its pods may be deleted as soon as they succeed
		scheduled, _ := time.Parse(time.RFC3339, status.GetStringField(live.Object, ".status.lastScheduleTime", ""))
		succeeded, _ := time.Parse(time.RFC3339, status.GetStringField(live.Object, ".status.lastSuccessfulTime", ""))

		return scheduled.After(changed) && !succeeded.Before(scheduled)
	case in.Input == in.Workload, len(pods.Items) == 0:
		// A DaemonSet has the second field of each pair, and the other kinds the first.
		stale := count("replicas") + count("currentNumberScheduled") - count("updatedReplicas") - count("updatedNumberScheduled")
		return int64(count("observedGeneration")) == live.GetGeneration() && count("readyReplicas")+count("numberReady") > stale
	}

	return slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool {
		// A pod of an earlier revision can be new, and yet not use the input.
		reads := revisionOf(&p) == pods.Revision

		readAtStart(&p.Spec, func(name string, _ ...string) { reads = reads || name == in.Input })

		return reads && stateOfReplica(&p, false, now) == Serving && !p.CreationTimestamp.Time.Before(changed)
	})
}

// readAtStart reports each ConfigMap and Secret that the kubelet does not update in a running pod, with the key if the
// pod reads only one.
func readAtStart(pod *corev1.PodSpec, found func(input string, key ...string)) {
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		for _, from := range c.EnvFrom {
			if from.ConfigMapRef != nil {
				found("ConfigMap/" + from.ConfigMapRef.Name)
			} else if from.SecretRef != nil {
				found("Secret/" + from.SecretRef.Name)
			}
		}

		for _, variable := range c.Env {
			switch from := variable.ValueFrom; {
			case from == nil:
			case from.ConfigMapKeyRef != nil:
				found("ConfigMap/"+from.ConfigMapKeyRef.Name, from.ConfigMapKeyRef.Key)
			case from.SecretKeyRef != nil:
				found("Secret/"+from.SecretKeyRef.Name, from.SecretKeyRef.Key)
			}
		}

		for _, v := range pod.Volumes {
			switch {
			case !slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.Name == v.Name && m.SubPath+m.SubPathExpr != "" }):
			case v.ConfigMap != nil:
				found("ConfigMap/" + v.ConfigMap.Name)
			case v.Secret != nil:
				found("Secret/" + v.Secret.SecretName)
			}
		}
	}
}

// lastWrite returns when an object was last applied, or its data was edited. The time is the API server's, like a pod's
// creationTimestamp.
func lastWrite(o client.Object) time.Time {
	last := o.GetCreationTimestamp().Time

	for _, e := range o.GetManagedFields() {
		setsContent := e.Operation == metav1.ManagedFieldsOperationApply || e.FieldsV1 != nil && strings.Contains(e.FieldsV1.String(), `"f:data"`)
		if setsContent && e.Time != nil && e.Time.After(last) {
			last = e.Time.Time
		}
	}

	return last
}
