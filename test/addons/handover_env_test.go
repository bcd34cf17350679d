//go:build verify

package addons_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const (
	application    = "Application.v1alpha1.argoproj.io"
	applicationSet = "ApplicationSet.v1alpha1.argoproj.io"
	kustomization  = "Kustomization.v1.kustomize.toolkit.fluxcd.io"
	helmRelease    = "HelmRelease.v2.helm.toolkit.fluxcd.io"
	resourceSet    = "ResourceSet.v1.fluxcd.controlplane.io"
	fluxInstance   = "FluxInstance.v1.fluxcd.controlplane.io"
)

// installGitOpsCRDs installs Flux's CRDs, which its CLI embeds. No packaged program has those of Argo CD and the
// Flux Operator, so they come from the file that GITOPS_CRDS names, or else have no schema.
func (o operator) installGitOpsCRDs() {
	text, err := o.command(localtest.Program(o, "flux"), "install", "--export", "--components=source-controller,kustomize-controller,helm-controller").Output()
	o.must(err)
	if file := os.Getenv("GITOPS_CRDS"); file != "" {
		more, err := os.ReadFile(file)
		o.must(err)
		text = fmt.Appendf(text, "\n---\n%s", more)
	}
	for _, kind := range []string{application, applicationSet, resourceSet, fluxInstance} {
		gvk, _ := schema.ParseKindArg(kind)
		text = fmt.Appendf(text, `
---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: %[2]ss.%[3]s}, spec: {group: %[3]s, scope: Namespaced,
 names: {kind: %[1]s, plural: %[2]ss}, versions: [{name: %[4]s, served: true, storage: true,
 schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`, gvk.Kind, strings.ToLower(gvk.Kind), gvk.Group, gvk.Version)
	}
	objects, err := manifest.Parse("crds", text)
	o.must(err)
	crds := slices.DeleteFunc(objects, func(item manifest.Object) bool { return item.GetKind() != "CustomResourceDefinition" })
	for _, crd := range crds {
		o.must(client.IgnoreAlreadyExists(o.client.Create(o.Context(), crd.Unstructured)))
	}
	for _, crd := range crds {
		eventually.Within(o, crd.GetName()+" is served", timeout, func() bool {
			_, err := o.client.RESTMapper().KindsFor(schema.ParseGroupResource(crd.GetName()).WithVersion(""))
			return err == nil
		})
	}
}

// createAll creates objects, with their statuses, in the test's namespace.
func (o operator) createAll(text string) {
	objects, err := manifest.Parse("objects", []byte(strings.ReplaceAll(text, "NAMESPACE", o.name)))
	o.must(err)
	for _, item := range objects {
		item.SetNamespace(o.name)
		status := item.Object["status"]
		o.must(o.client.Create(o.Context(), item.Unstructured))
		if status != nil {
			o.setStatus(item.Unstructured, status)
		}
	}
}

func (o operator) setStatus(item *unstructured.Unstructured, status any) {
	item.Object["status"] = status
	if o.client.Status().Update(o.Context(), item) != nil { // the kind may have no such subresource
		o.must(o.client.Update(o.Context(), item))
	}
}

func (o operator) object(kind, name string) *unstructured.Unstructured {
	gvk, _ := schema.ParseKindArg(kind)
	item := &unstructured.Unstructured{}
	item.SetGroupVersionKind(*gvk)
	o.must(o.client.Get(o.Context(), client.ObjectKey{Namespace: o.name, Name: name}, item))
	return item
}

func (o operator) tryShell(script string) (string, error) {
	cmd := o.command("sh", "-ec", script)
	cmd.Env = append(cmd.Env, "PATH="+filepath.Dir(localtest.Fairlead(o))+":"+filepath.Dir(localtest.Program(o, "kubectl"))+":"+os.Getenv("PATH"))
	text, err := cmd.CombinedOutput()
	return string(text), err
}

// shell runs a script line by line. Unlike sh -e alone, it also fails if the first command of an && list does.
func (o operator) shell(script string) string {
	o.Helper()
	text, err := o.tryShell(strings.ReplaceAll(script, "\n", "\n[ $? = 0 ]\n"))
	if err != nil {
		o.Fatalf("%s\n%v\n%s", script, err, text)
	}
	return text
}

// orphanDependents stands in for the garbage collector: it lets an ApplicationSet go that is deleted with
// --cascade=orphan. The returned function stops it, and returns the set as it was then, or nil.
func (o operator) orphanDependents(name string) (deleted func() *unstructured.Unstructured) {
	var last *unstructured.Unstructured
	var group sync.WaitGroup
	ctx, cancel := context.WithCancel(o.Context())
	o.Cleanup(group.Wait)
	set := o.object(applicationSet, name)
	group.Go(func() {
		wait.UntilWithContext(ctx, func(ctx context.Context) {
			if o.client.Get(ctx, client.ObjectKeyFromObject(set), set) == nil && slices.Contains(set.GetFinalizers(), "orphan") {
				last = set.DeepCopy()
				_ = o.client.Patch(ctx, set, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))) // the next poll retries
			}
		}, 100*time.Millisecond)
	})
	return func() *unstructured.Unstructured {
		cancel()
		group.Wait()
		return last
	}
}
