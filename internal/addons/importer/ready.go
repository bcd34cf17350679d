package importer

import (
	"context"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/source"
)

var (
	// fluxVariable matches a ${NAME} in upper case, as Flux's variables are by convention.
	fluxVariable = regexp.MustCompile(`(?:^|[^$])(\$\{[A-Z][_A-Z0-9]*)[:=}-]`)
	// unfilled matches what an ApplicationSet's template yields for a missing parameter.
	unfilled = regexp.MustCompile(`\{\{.*?\}\}|<no value>`)
)

// checkReady refuses a converted app that `addon check` would reject, as far as the checkouts show.
func (im *importer) checkReady(ctx context.Context, a *app) {
	if a.undeployed {
		return
	}
	for _, d := range a.addons {
		a.checkPaths(d)
	}
	if im.live != nil || len(a.problems) > 0 {
		return
	}
	switch {
	case a.parent != nil:
		a.checkVariables(a.parent.variables, a.raw)
	case a.kind == kindKustomization || a.kind == kindHelmRelease:
		if name := findFluxVariable(a.object.Object["spec"]); name != "" {
			a.refuse("it has %s}, but the Kustomization that substitutes it is not in the files; add it with -f, or import from the cluster", name)
		}
	}
	if a.kind == kindHelmRelease && len(a.addons) == 1 {
		a.checkChart(ctx, a.addons[0])
	}
}

// checkPaths finds the missing files that a render without the network does not reach.
func (a *app) checkPaths(d *addon) {
	if d.checkout == nil {
		return
	}

	names := []string{d.folder().path}
	if !d.Spec.IgnoreMissingValuesFiles {
		names = append(names, d.Spec.ValuesFiles...)
	}
	for _, name := range names {
		if name != "" && !strings.HasPrefix(name, addons.ChartFilePrefix) && !(location{d.checkout, name}).exists() && len(a.problems) == 0 {
			a.refuse("%s is not in the checkout", name)
		}
	}
}

// checkChart renders a HelmRelease's chart if it is in a checkout and all its values are in the definition.
func (a *app) checkChart(ctx context.Context, d *addon) {
	if d.checkout == nil || len(a.problems)+len(d.Spec.ValuesFrom) > 0 || d.Spec.Substitute != nil && len(d.Spec.Substitute.From) > 0 {
		return
	}
	_, err := (&source.Offline{}).Render(ctx, d.renderable(), d.checkout.files)
	if err != nil && !errors.Is(err, source.ErrNoNetwork) && !d.hasFolder() {
		a.refuse("%v; if the chart needs the cluster's APIs, import from the cluster", err)
	}
}

// checkVariables reports the first variable in the objects that v does not define.
func (a *app) checkVariables(v *variables, objects ...object) {
	if v == nil {
		return
	}
	known, missing := v.resolve()
	for _, o := range objects {
		name := v.undefined(o, known)
		switch {
		case name == "":
			continue
		case len(missing) > 0:
			a.note("some variables must come from %s, which is not in the input", missing[0])
		case len(known) == 0: // without any variable, Flux substitutes nothing
		case *v.spec.Strict:
			a.refuse("${%s} in %s is not defined; define it, or pass --%s if Flux makes it empty", name, o.ref(), FlagLenient)
		default:
			a.note("${%s} in %s is not defined and becomes empty, as in Flux", name, o.ref())
		}
		return
	}
}

// checkObjects rejects the duplicate and unnamed objects that Argo CD tolerates.
func (a *app) checkObjects(objects []manifest.Object) {
	objects = slices.DeleteFunc(slices.Clone(objects), func(o manifest.Object) bool {
		return isHook(o) || object{Unstructured: o.Unstructured}.isGitOpsObject()
	})
	if err := manifest.Check(manifest.Set{Objects: objects}); err != nil {
		a.refuse("%v", err)
	}
}

func isHook(o manifest.Object) bool {
	annotations := o.GetAnnotations()
	return annotations["argocd.argoproj.io/hook"]+annotations["helm.sh/hook"] != ""
}

// checkParameters refuses a generated Application whose source or destination lacks a template parameter.
func (a *app) checkParameters(spec *argoSpec) {
	if a.parent == nil || a.parent.kind != kindApplicationSet {
		return
	}
	fields := []string{a.name, spec.Destination.Namespace, spec.Destination.Name, spec.Destination.Server}
	for _, s := range spec.Sources {
		fields = append(fields, s.RepoURL, s.Path, s.Chart, s.TargetRevision, s.Helm.ReleaseName)
		fields = append(fields, s.Helm.ValueFiles...)
	}
	if tag := unfilled.FindString(strings.Join(fields, "\n")); tag != "" && a.object.GetUID() == "" {
		a.refuse("its generator has no value for %s; if a cluster's label or annotation has it, pass --%s", tag, FlagClusters)
	}
}

// findFluxVariable returns the start of the first variable in a spec, such as "${NAME". It skips patches,
// commands and multi-line strings, where a later stage or a shell usually expands the variable.
func findFluxVariable(value any) string {
	var children []any
	switch v := value.(type) {
	case string:
		if match := fluxVariable.FindStringSubmatch(v); match != nil && !strings.Contains(v, "\n") {
			return match[1]
		}
	case []any:
		children = v
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if !slices.Contains([]string{"patches", "command", "args"}, key) {
				children = append(children, v[key])
			}
		}
	}
	for _, child := range children {
		if name := findFluxVariable(child); name != "" {
			return name
		}
	}
	return ""
}
