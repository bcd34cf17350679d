//go:build soak

package checker_test

import (
	"os"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/manifest"
)

func TestMain(m *testing.M) { os.Exit(localtest.Main(m)) }

func TestSoakImmutableFieldsMatchKubernetes(t *testing.T) {
	cluster := localtest.Client(t, localtest.ControlPlane(t))
	namespace := localtest.Namespace(t, cluster, "immutable")
	apply := func(text string) error {
		parsed, err := manifest.Parse("edit.yaml", []byte(text))
		if err != nil {
			return err
		}
		o := parsed[0].Unstructured
		o.SetNamespace(namespace)
		manifest.FoldStringData(o.Object)

		return cluster.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(o), client.FieldOwner("test"), client.ForceOwnership)
	}

	for name, e := range kubernetesEdits {
		name = namespace + "-" + name
		if err := apply(e.text(name, e.from)); err != nil {
			t.Fatalf("create %s: %v", name, err)
		}
		err := apply(e.text(name, e.to))
		t.Logf("update %s: %.300v", name, err)

		if e.want == "" && err != nil {
			t.Errorf("%s is refused, but gets no warning", name)
		}

		if e.want != "" && !apierrors.IsInvalid(err) {
			t.Errorf("%s gets a warning, but is not refused as invalid", name)
		}
	}
}
