//go:build verify

package addons_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/internal/addons/manifest"
)

// This file has the worker, a component of the chart that every cluster but staging has.

// The worker's settings are written in the files of every chart.
const (
	// workerImage and workerQueue are in values.yaml, and workerMode is in a template.
	workerImage = "workerImage"
	workerQueue = "workerQueue"
	workerMode  = "workerMode"
)

var workerSettings = []string{workerImage, workerQueue, workerMode}

// appImage is the image of the app in every cluster, and at first also that of the worker.
const appImage = "app:1"

// workerSeparator precedes each of the worker's settings in a simulated release's tag.
const workerSeparator = "+"

const workerTemplate = `{{- if ne .Values.cluster "staging" }}
apiVersion: v1
kind: PodTemplate
metadata: {name: worker}
template:
  spec:
    containers:
      - {name: worker, image: "example/{{ .Values.worker.image }}", args: [{{ .Values.worker.queue }}, %s]}
{{- end }}
`

// workerFiles returns the files that the worker adds to a chart.
func (t monthTree) workerFiles() (values, template string) {
	image := cmp.Or(t.written(allClusters, workerImage), appImage)
	queue := cmp.Or(t.written(allClusters, workerQueue), "queue0")
	mode := cmp.Or(t.written(allClusters, workerMode), "mode0")

	return fmt.Sprintf("worker: {image: %q, queue: %s}", image, queue), fmt.Sprintf(workerTemplate, mode)
}

// workerTag returns the end of a release's tag, in the order of workerSettings. It is empty if there is no worker.
func workerTag(set manifest.Set) string {
	found, _, _ := unstructured.NestedFieldNoCopy(objectOfKind(set, "PodTemplate"), "template", "spec", "containers")

	containers, _ := found.([]any)
	if len(containers) == 0 {
		return ""
	}

	container, _ := containers[0].(map[string]any)
	image, _, _ := unstructured.NestedString(container, "image")
	args, _, _ := unstructured.NestedStringSlice(container, "args")

	return workerSeparator + strings.TrimPrefix(image, "example/") + workerSeparator + strings.Join(args, workerSeparator)
}

// workerWords is the inverse of workerTag, for a whole tag.
func workerWords(tag string) []string { return strings.Split(tag, workerSeparator)[1:] }

// editWorker edits one of the worker's settings in the charts' files. That may come with a good or bad edit that every
// cluster renders.
func (m *month) editWorker() {
	setting := pick(m.random, workerSettings)

	m.push("Edit "+setting, func(t *monthTree) {
		word := m.special("work")
		if setting == workerImage {
			word = pick(m.random, []string{"app:", "worker:"}) + word
		}

		t.values[slot{allClusters, setting}] = word

		if m.random.IntN(2) == 0 {
			m.editShared(t, byChart, m.random.IntN(4) == 0)
		}
	})

	// An open question would hold every later commit too, so it is usually answered.
	if m.random.IntN(3) == 0 {
		return
	}

	for _, name := range m.names[1:] {
		m.settle()
		m.approve(name)
	}
}

// harmToWorker returns what a sync gives the worker although a followed cluster never ran it, or "".
func (m *month) harmToWorker(sync unaskedSync, followed string) string {
	// Without approveUntested, an add-on that the followed cluster lacks altogether goes ahead, with any image.
	wasDeselected := slices.ContainsFunc(m.oracle.commits, func(c monthCommit) bool { return !c.selects(followed) })
	if !m.approveUntested && wasDeselected && strings.Contains(sync.note, followed+" does not define app") {
		return ""
	}

	for i, word := range workerWords(sync.tag) {
		ran := word == appImage || slices.ContainsFunc(m.simulated[followed].runs(), func(r tagRun) bool {
			return !r.from.After(sync.at) && slices.Contains(workerWords(r.tag), word)
		})

		// A first install may have another variable, such as the one that adds the worker. An image always needs a soak.
		needsSoak := workerSettings[i] == workerImage || m.approveUntested && sync.from != ""

		if needsSoak && !ran && !slices.Contains(workerWords(sync.from), word) {
			return fmt.Sprintf("it never ran the %s %s", workerSettings[i], word)
		}
	}

	return ""
}
