//go:build verify

package addons_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/discovery"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// noOpenAPI stops Helm from downloading and parsing the API schema, which is slow.
const noOpenAPI = "--disable-openapi-validation"

// encodedPEM is the start of a certificate or key in the data of a Secret.
const encodedPEM = "LS0tLS1CRUdJTi"

// snapshot maps each field of each object, as "Kind name .path", to its value.
type snapshot map[string]string

var (
	// bookkeeping matches the fields that the API server writes, and the labels and annotations by which
	// Fairlead recognizes its objects. Snapshots omit them.
	bookkeeping = regexp.MustCompile(` \.(status|metadata\.(managedFields|creationTimestamp|resourceVersion|(labels|annotations)\.rendimiento\.ai/.*))$`)
	// jobGeneration matches a Job's generation, which snapshots omit: Fairlead increments it when it restores
	// the TTL of a hook Job.
	jobGeneration = regexp.MustCompile(`^Job \S+ \.metadata\.generation$`)
	// allocated matches the fields whose values the API server chooses.
	allocated  = regexp.MustCompile(`(uid|clusterIP|clusterIPs\.\d|nodePort)$`)
	secretData = regexp.MustCompile(`^Secret \S+ \.data\.`)
	// retained matches the kinds that Fairlead's uninstall retains and Helm's deletes.
	retained = regexp.MustCompile(`^(CustomResourceDefinition|Namespace|PersistentVolume|PersistentVolumeClaim|StorageClass) `)
)

// matchesHelm takes a chart through install, resync, upgrade and uninstall with both tools and
// compares the live objects. It then adopts a release from Helm and upgrades that. The upgrade
// uses the values in the chart's upgrade.yaml, if any. mine selects cluster-scoped objects.
func (e env) matchesHelm(chart string, mine func(client.Object) bool) {
	spec, _ := e.serve(chart)
	spec.Adopt = true // if there is nothing to adopt, the first sync must be a normal install
	values, err := fs.ReadFile(os.DirFS(chart), "upgrade.yaml")
	if errors.Is(err, fs.ErrNotExist) {
		values, err = []byte("global: {upgraded: true}"), nil
	}
	valuesFile := filepath.Join(e.TempDir(), "values.yaml")
	e.must(errors.Join(err, os.WriteFile(valuesFile, values, 0o600)))
	jobs := e.completeJobs()
	take := func() snapshot {
		s := e.snapshot(mine)
		s["Jobs created"] = jobs()
		return s
	}

	e.run("helm", "install", e.name, chart, noOpenAPI)
	helm := []snapshot{take()}
	e.run("helm", "upgrade", e.name, chart, "--values", valuesFile, noOpenAPI)
	helm = append(helm, take())
	e.run("helm", "uninstall", e.name)
	helm = append(helm, take())
	e.wipe(mine)

	e.Log("install:", e.install(spec).Message)
	ours := []snapshot{take()}
	e.resyncWritesNothing(mine)
	e.setValues(string(values))
	ours = append(ours, take())
	e.resyncWritesNothing(mine)
	e.remove(true)
	ours = append(ours, take())

	// Unlike Helm, the uninstall retains the generated Secrets of a claim.
	for _, o := range e.objects(nil) {
		if o.GetAnnotations()[addons.AnnotationRetainedBy] != "" {
			isItsField := func(field, _ string) bool { return strings.HasPrefix(field, "Secret "+o.GetName()+" ") }
			maps.DeleteFunc(helm[2], isItsField)
			maps.DeleteFunc(ours[2], isItsField)
		}
	}

	e.wipe(mine)

	e.run("helm", "install", e.name, chart, noOpenAPI)
	adopted := []snapshot{take()}
	e.install(spec)
	after := take()
	after["Jobs created"] += adopted[0]["Jobs created"]
	e.equal("adoption", adopted[0], after)
	e.setValues(string(values))
	adopted = append(adopted, take())
	e.remove(false)
	e.wipe(mine)

	// A field is random if two installs by Helm disagree on it.
	random := func(field string) bool { return allocated.MatchString(field) || helm[0][field] != adopted[0][field] }
	for _, s := range []snapshot{helm[2], ours[2]} {
		maps.DeleteFunc(s, func(field, _ string) bool { return retained.MatchString(field) })
	}

	// Helm replaces generated values, of which Fairlead renews only the certificates and their keys.
	for field, value := range helm[0] {
		if _, ok := helm[1][field]; ok && random(field) && secretData.MatchString(field) && !strings.HasPrefix(value, encodedPEM) {
			helm[1][field] = value
		}
	}

	for i, step := range []string{"install", "upgrade", "uninstall"} {
		e.equal(step, helm[i].since(helm[0], random), ours[i].since(ours[0], random))
	}
	e.equal("upgrade after adoption", helm[1].since(helm[0], random), adopted[1].since(adopted[0], random))
}

// since returns a copy of s in which each random field says only whether it has changed since the install.
func (s snapshot) since(install snapshot, random func(string) bool) snapshot {
	out := maps.Clone(s)
	for field, value := range s {
		if random(field) {
			out[field] = fmt.Sprint("random, changed: ", value != install[field])
		}
	}
	return out
}

func (e env) equal(step string, want, got snapshot) {
	e.Helper()
	if !maps.Equal(want, got) {
		e.Errorf("%s (-want +got):\n%s", step, cmp.Diff(want, got))
	}
}

func (e env) resyncWritesNothing(mine func(client.Object) bool) {
	e.Helper()
	before := e.versions(mine)
	e.refresh(addons.PhaseSynced)
	e.equal("resync", before, e.versions(mine))
}

func (e env) versions(mine func(client.Object) bool) snapshot {
	s := snapshot{}
	for _, o := range e.objects(mine) {
		s[o.GetKind()+" "+o.GetName()] = o.GetResourceVersion()
	}
	return s
}

func (e env) snapshot(mine func(client.Object) bool) snapshot {
	s := snapshot{}
	for _, o := range e.objects(mine) {
		if o.Object["type"] != "helm.sh/release.v1" {
			s.add(o.GetKind()+" "+o.GetName()+" ", o.Object)
		}
	}
	return s
}

func (s snapshot) add(field string, value any) {
	if bookkeeping.MatchString(field) || jobGeneration.MatchString(field) {
		return
	}
	if strings.HasSuffix(field, ".openAPIV3Schema") { // hashed, because real charts have megabytes of schema
		value = fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, value)))
	}
	switch v := value.(type) {
	case map[string]any:
		for key, child := range v {
			s.add(field+"."+key, child)
		}
	case []any:
		for i, child := range v {
			s.add(fmt.Sprint(field, ".", i), child)
		}
	default:
		s[field] = fmt.Sprint(v)
	}
}

// objects lists everything in the test's namespace, and the cluster-scoped objects that mine
// selects, if it is not nil.
func (e env) objects(mine func(client.Object) bool) []unstructured.Unstructured {
	var all []unstructured.Unstructured
	for _, kind := range e.listedKinds(mine != nil) {
		var list unstructured.UnstructuredList
		list.SetGroupVersionKind(kind)
		if err := e.client.List(e.Context(), &list, client.InNamespace(e.name)); !meta.IsNoMatchError(err) {
			e.must(client.IgnoreNotFound(err)) // another test may have deleted its CRD
		}
		for _, o := range list.Items {
			if o.GetNamespace() != "" || mine(&o) {
				all = append(all, o)
			}
		}
	}
	return all
}

func (e env) listedKinds(clusterScoped bool) []schema.GroupVersionKind {
	if e.kinds != nil {
		return e.kinds
	}
	groups, err := discovery.NewDiscoveryClientForConfigOrDie(e.config).ServerPreferredResources()
	if !discovery.IsGroupDiscoveryFailedError(err) {
		e.must(err)
	}
	var all []schema.GroupVersionKind
	for _, group := range groups {
		for _, r := range group.APIResources {
			incidental := slices.Contains([]string{"Event", "Addon", "Namespace", "IPAddress", "APIService"}, r.Kind)
			if slices.Contains(r.Verbs, "watch") && !incidental && (r.Namespaced || clusterScoped) {
				all = append(all, schema.FromAPIVersionAndKind(group.GroupVersion, r.Kind))
			}
		}
	}
	return all
}

func (e env) wipe(mine func(client.Object) bool) {
	for _, o := range e.objects(mine) {
		// No controller runs that would remove finalizers.
		if len(o.GetFinalizers()) > 0 {
			e.must(e.client.Patch(e.Context(), &o, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))))
		}
		e.delete(&o)
	}
}
