package proposals_test

import "testing"

func TestDescriptionMasksWhatDependsOnAGeneratedSecret(t *testing.T) {
	w := newChartWorld(t, `{{- $password := randAlphaNum 16 }}
---
{apiVersion: v1, kind: Secret, metadata: {name: db}, data: {password: {{ b64enc $password }}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: conf}, data: {key: x{{ upper $password }}, word: {{ .Values.word }}}}`)

	w.edit("ann", changed("one", "two"))
	w.contains(w.pull(1).description, "key: <secret>")
}
