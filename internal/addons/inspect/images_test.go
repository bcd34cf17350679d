package inspect

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
)

func TestImagesAreFoundAndMasked(t *testing.T) {
	const marks = `[{"path":["spec","containers","name=derived","image"],"before":"app:","value":"ab"}]`
	secrets := mask.New([][]byte{[]byte("c4nary-tag"), []byte("postgres")})
	var got []string
	for _, text := range []string{
		`{apiVersion: batch/v1, kind: CronJob, metadata: {name: backup}, spec: {jobTemplate: {spec: {template: {spec: {nodeSelector: {image: big},
  containers: [{name: dump, image: "dump@sha256:00"}], initContainers: [{name: wait, image: busybox}],
  volumes: [{name: a, image: {reference: "model:1"}}, {name: b, rbd: {image: disk}}]}}}}}}`,
		`{apiVersion: v1, kind: Pod, metadata: {name: shop-postgresql}, spec: {containers: [
  {name: db, image: "bitnami/postgresql:17"}, {name: copied, image: "app:c4nary-tag"}, {name: derived, image: "app:ab"}]}}`,
		`{apiVersion: monitoring.coreos.com/v1, kind: Prometheus, metadata: {name: main}, spec: {image: "prometheus:v3", containers: [{name: patched}]}}`,
		`{apiVersion: kyverno.io/v1, kind: ClusterPolicy, metadata: {name: tags}, spec: {pattern: {containers: [{image: "!*:latest"}]}}}`,
		`{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {image: logo.png}}`,
	} {
		o := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte(text), o); err != nil {
			t.Fatal(err)
		}
		for _, i := range imagesOf(manifest.Object{Unstructured: o, Derived: marks}, false, secrets) {
			got = append(got, fmt.Sprint(i.Object.Kind, "/", i.Container, " ", i.Image, " ", i.Init))
		}
	}
	want := []string{
		"CronJob/dump dump@sha256:00 false", "CronJob/wait busybox true", "CronJob/ model:1 false",
		"Pod/db bitnami/postgresql:17 false", "Pod/copied app:<secret> false", "Pod/derived app:<secret> false", "Prometheus/ prometheus:v3 false",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("images (-want +got):\n%s", diff)
	}
}
