//go:build verify

package worker_test

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	jsonpatch "github.com/evanphx/json-patch/v5"
	apiextensions "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/clock"
	kstatus "sigs.k8s.io/cli-utils/pkg/kstatus/status"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/activities/pool"
	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/proxy"
	addons "example.com/fairlead/api/addons/v1alpha1"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy"
	"example.com/fairlead/internal/addons/window"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/temporal/wire"
	proxyflow "example.com/fairlead/workflows/proxy"
)

var schemaSeed = flag.Uint64("schema-seed", 1, "seed of the objects that are drawn from the CRD schemas")

// hangTimeout only ends a hang. An object takes milliseconds, and a runaway quantity takes hours.
const hangTimeout = time.Minute

// validSpecs has, for each CRD file, the specs that the drawn values are put into. A later one is tried if an
// earlier one refuses all values of a field.
var validSpecs = []struct {
	file  string
	specs []string
}{
	{"crawl.example.com_proxies", []string{`{"provider":"a"}`, `{"mode":"External"}`}},
	{"crawl.example.com_proxypools", []string{
		`{"replicas":2,"byteLimit":{"monthly":"1GB"},"template":{"spec":{"provider":"a"}}}`,
		`{"list":{"secretRef":{"name":"a"}},"template":{"spec":{}}}`,
	}},
	{"crawl.example.com_providerhealth", []string{`null`}},
	{"rendimiento.ai_addons", []string{`{"namespace":"a","source":{"git":{"repo":"/missing","path":"a"}}}`}},
	{"rendimiento.ai_gitsyncs", []string{`{"repo":"/missing"}`}},
}

// This test is not parallel, because the workers of other tests would list its objects.
func TestEveryAdmittedObjectIsDecodedAndPlanned(t *testing.T) {
	shared := newAddonWorld(t)

	for _, kind := range validSpecs {
		t.Run(kind.file, func(t *testing.T) {
			w := newSchemaWorld(t, shared, kind.file)
			random := rand.New(rand.NewPCG(*schemaSeed, 0)) // #nosec G404 -- a seeded test

			// Most extremes are refused, so they are first tried one at a time.
			var admitted []string

			for _, field := range w.fields() {
				admitted = append(admitted, w.tryField(field, field.draw(random), kind.specs)...)
			}

			combined := 0

			for range testutil.PickSize(30, 1000) {
				patches := make([]string, 5)
				for i := range patches {
					patches[i] = admitted[random.IntN(len(admitted))]
				}

				if w.try(kind.specs[0], patches...) == nil {
					combined++
				}
			}

			t.Logf("%d objects drawn; admitted %d with one extreme and %d with five", w.drawn, len(admitted), combined)

			if combined == 0 {
				t.Error("no combination of extremes was admitted")
			}
		})
	}
}

func TestSchemasAdmitTheLimitsOfTheGoTypes(t *testing.T) {
	pools := validSpecs[1]
	w := newSchemaWorld(t, newAddonWorld(t), pools.file)

	for _, patch := range []string{
		`{"spec":{"maxSurge":2147483647,"maxUnavailable":"100%","template":{"spec":{"kvm":{"memoryMiB":2147483647}}}}}`,
		`{"spec":{"template":{"spec":{"kubernetes":{"resources":{"limits":{"a":8589934592,"b":"129e6","c":"+.5","d":"1E-03","e":"2.Gi"}}}}}}}`,
		`{"status":{"readyReplicas":-2147483648,"list":{"revision":"a","readAt":"2026-01-02T03:04:05.123456789-07:30"}}}`,
	} {
		if err := w.try(pools.specs[0], patch); err != nil {
			t.Errorf("%s is refused: %v", patch, err)
		}
	}
}

// Flux and Helm 4 wait for kstatus, which takes an object without a status for ready.
func TestKstatusWaitsForTheFirstStatus(t *testing.T) {
	shared := newAddonWorld(t)

	for _, kind := range validSpecs {
		if kind.specs[0] == "null" {
			continue // only Fairlead creates a ProviderHealth
		}

		w := newSchemaWorld(t, shared, kind.file)
		o := w.build(kind.specs[0])
		w.must(w.live.Create(t.Context(), o))
		w.must(w.live.Delete(t.Context(), o.DeepCopy()))

		got, err := kstatus.Compute(o)
		w.must(err)

		if got.Status != kstatus.InProgressStatus {
			t.Errorf("a new %s is %s, want InProgress", o.GetKind(), got.Status)
		}
	}
}

// schemaWorld stores objects of one kind in a real API server.
type schemaWorld struct {
	*addonWorld

	crd   apiextensions.CustomResourceDefinition
	drawn int
}

func newSchemaWorld(t *testing.T, shared *addonWorld, file string) *schemaWorld {
	t.Helper()

	w := &schemaWorld{addonWorld: new(*shared)}
	w.t = t
	text, err := deploy.Files.ReadFile("crds/" + file + ".yaml")
	w.must(errors.Join(err, yaml.Unmarshal(text, &w.crd)))

	return w
}

func (w *schemaWorld) fields() (fields []schemaField) {
	for _, part := range []string{"spec", "status"} {
		if schema, exists := w.crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties[part]; exists {
			patch := func(value string) string { return `{"` + part + `":` + value + `}` }
			fields = append(fields, schemaField{part, schema, patch}.scalarFields()...)
		}
	}

	return fields
}

// tryField tries each value in a field, and returns the patches that were admitted.
func (w *schemaWorld) tryField(field schemaField, values, specs []string) (admitted []string) {
	var refusals []error

	for _, spec := range specs {
		for _, value := range values {
			if err := w.try(spec, field.patch(value)); err != nil {
				refusals = append(refusals, err)
			} else {
				admitted = append(admitted, field.patch(value))
			}
		}

		if len(admitted) > 0 {
			return admitted
		}
	}

	// The extremes include ordinary values, so the refusals were about another field, and proved nothing.
	if field.parsedValues() != nil {
		w.t.Errorf("%s admits no value: %v", field.path, refusals[0])
	}

	return nil
}

func (w *schemaWorld) build(spec string, patches ...string) *unstructured.Unstructured {
	w.drawn++
	text := fmt.Appendf(nil, `{"apiVersion":"%s/v1alpha1","kind":%q,"metadata":{"name":"drawn","namespace":%q},"spec":%s}`,
		w.crd.Spec.Group, w.crd.Spec.Names.Kind, w.system, spec)

	for _, patch := range patches {
		var err error

		text, err = jsonpatch.MergePatch(text, []byte(patch))
		w.must(err)
	}

	o := &unstructured.Unstructured{}
	w.must(o.UnmarshalJSON(text))

	return o
}

// try stores an object and returns the API server's refusal. It fails the test if the object is admitted, but cannot
// be decoded and planned.
func (w *schemaWorld) try(spec string, patches ...string) error {
	o := w.build(spec, patches...)
	status := o.Object["status"]
	delete(o.Object, "status")

	err := w.live.Create(w.t.Context(), o)
	if err == nil {
		created := o.DeepCopy()
		defer func() { w.must(w.live.Delete(w.t.Context(), created)) }()
	}

	if err == nil && status != nil {
		o.Object["status"] = status
		err = w.live.Status().Update(w.t.Context(), o)
	}

	if apierrors.IsInvalid(err) {
		return err
	}

	w.must(err)

	done := make(chan error, 1)
	go func() { done <- w.decodeAndPlan(w.t.Context(), o) }()

	select {
	case err := <-done:
		if err != nil {
			w.t.Errorf("%.400s is admitted, but: %.300v", strings.Join(patches, " "), err)
		}
	case <-time.After(hangTimeout):
		w.t.Fatalf("%.400s is admitted, but hangs", strings.Join(patches, " "))
	}

	return nil
}

// decodeAndPlan decodes o strictly, and decides on its first step. It writes nothing.
func (w *schemaWorld) decodeAndPlan(ctx context.Context, o *unstructured.Unstructured) error {
	typed, err := w.live.Scheme().New(o.GroupVersionKind())
	if err != nil {
		return err
	}

	text, err := o.MarshalJSON()
	if err = errors.Join(err, json.Unmarshal(text, typed)); err != nil {
		return err
	}

	dryRun := client.NewDryRunClient(w.live)

	switch typed := typed.(type) {
	case *crawl.Proxy:
		claim, err := (&proxy.Objects{Client: dryRun, Providers: anyProvider{}}).Claim(ctx, ref.Of(typed))
		proxyflow.Next(proxyflow.State{Version: proxyflow.Version, Stored: claim.Stored}, claim, time.Now())

		return err
	case *crawl.ProxyPool:
		pools := pool.Activities{Options: pool.Options{Client: dryRun, Cache: dryRun, Clock: clock.RealClock{}}}
		_, err := pools.Plan(ctx, wire.PoolPlanRequest{Pool: wire.PoolRef{Namespace: typed.Namespace, Name: typed.Name, UID: string(typed.UID)}})

		return err
	case *addons.Addon:
		w.options.Activities.Client = dryRun
		_, err := w.options.Activities.Claim(ctx, addonRef(typed))

		return err
	case *addons.GitSync:
		// The rest of a GitSync's plan depends on its repository. An invalid window is reported in the status.
		window.Warning(typed.Spec.Windows)

		if typed.PollInterval() < time.Second || typed.SoakTime() < 0 {
			return fmt.Errorf("interval = %s, soak = %s", typed.PollInterval(), typed.SoakTime())
		}
	}

	return nil
}

// anyProvider is a providers file that has every name.
type anyProvider struct{}

func (anyProvider) Get(string) (provider.Provider, error) { return onePlace{}, nil }
func (anyProvider) Type(string) string                    { return "" }
func (anyProvider) MaxUnavailable(string, int) int        { return 1 }
func (anyProvider) Serves(string) bool                    { return true }
func (anyProvider) Config(string) string                  { return "" }

// onePlace is a provider that implements only Places.
type onePlace struct{ provider.Provider }

func (onePlace) Places(context.Context, string, *crawl.ProxySpec) ([]string, error) {
	return []string{"zone-a"}, nil
}
