package importer

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

const (
	argoNamespace  = "argocd"
	argoSecretType = "argocd.argoproj.io/secret-type" // #nosec G101 -- a label
)

// jqStep matches one step of a jq path, and the pipe before it. A step names a field or an index, or is [] for every item.
var jqStep = regexp.MustCompile(`^(?:\s*\|\s*)?(?:\.?\["([^"\\]*)"\]|\."([^"\\]*)"|\.?\[([0-9]+)\]|\.([A-Za-z_]\w*)|\.?(\[\]))\??`)

// harmlessSyncOptions affect how Argo CD applies objects, but not the result.
var harmlessSyncOptions = []string{
	"ServerSideApply", "ApplyOutOfSyncOnly", "PruneLast", "PrunePropagationPolicy", "Validate",
	"RespectIgnoreDifferences", "FailOnSharedResource", "ClientSideApplyMigration", "DisableClientSideApplyMigration",
}

type argoSpec struct {
	Project     string       `json:"project"`
	Source      *argoSource  `json:"source"`
	Sources     []argoSource `json:"sources"`
	Destination struct {
		Server    string `json:"server"`
		Name      string `json:"name"`
		Namespace string `json:"namespace"`
	} `json:"destination"`
	SyncPolicy        syncPolicy `json:"syncPolicy"`
	IgnoreDifferences []struct {
		addons.IgnoredDifference
		JQPathExpressions     []string `json:"jqPathExpressions"`
		ManagedFieldsManagers []string `json:"managedFieldsManagers"`
	} `json:"ignoreDifferences"`
}

type syncPolicy struct {
	Automated *struct {
		Enabled  *bool `json:"enabled"`
		Prune    bool  `json:"prune"`
		SelfHeal bool  `json:"selfHeal"`
	} `json:"automated"`
	SyncOptions              []string         `json:"syncOptions"`
	ManagedNamespaceMetadata *addons.Metadata `json:"managedNamespaceMetadata"`
	// Misplaced is a field of an ApplicationSet that users also write in its template, where Argo CD ignores it.
	Misplaced *bool `json:"preserveResourcesOnDeletion"`
}

func (im *importer) convertApplication(a *app) {
	var spec argoSpec
	a.decode(a.object, &spec, harmlessIn(kindApplication)...)
	if len(spec.Sources) == 0 && spec.Source != nil {
		spec.Sources = []argoSource{*spec.Source}
	}
	a.checkParameters(&spec)
	im.completeDestination(&spec)
	if remote := spec.remoteCluster(); remote != "" {
		a.cluster = remote
		a.note("it deploys to the cluster %s, which needs a Fairlead of its own", remote)
	}
	base := addons.AddonSpec{Namespace: cmp.Or(spec.Destination.Namespace, "default"), IgnoreDifferences: spec.ignores(a)}
	spec.SyncPolicy.apply(a, &base)
	for _, source := range spec.Sources {
		if source.Ref == "" || source.Path+source.Chart != "" {
			c := sourceConverter{importer: im, app: a, spec: &spec, source: source, addon: newAddon(*base.DeepCopy())}
			c.convert()
			a.addons = append(a.addons, c.addon)
		}
	}
	if len(a.addons) == 0 {
		a.refuse("it has no source")
	}

	hasOtherSource := slices.ContainsFunc(a.addons, func(d *addon) bool { return !d.isArtifact() })
	if hasOtherSource && slices.ContainsFunc(a.addons, (*addon).isArtifact) {
		a.refuse("spec.sources has an OCI artifact beside a chart or git, which an add-on cannot combine; move the artifact to an Application of its own")
	}

	if len(a.problems) > 0 {
		a.addons = nil
	}
}

// carryHookTimeout gives the hooks of an Application the longest timeout, because Argo CD sets none. Hooks show in
// a render, or in the result of the last sync.
func (a *app) carryHookTimeout() {
	if a.kind != kindApplication {
		return
	}
	synced, _, _ := unstructured.NestedSlice(a.object.Object, "status", "operationState", "syncResult", "resources")
	ranHooks := slices.ContainsFunc(synced, func(item any) bool {
		resource, _ := item.(map[string]any)
		return resource["hookType"] != nil
	})
	for _, d := range a.addons {
		if ranHooks || d.hasHooks {
			d.Spec.HookTimeout = int32(maxHookTimeout.Seconds())
			a.note("its hooks have no timeout in Argo CD, so hookTimeout is the maximum of 24 hours")
		}
	}
}

// completeDestination sets both the name and the server of a known cluster, because Applications may use either.
func (im *importer) completeDestination(spec *argoSpec) {
	to := &spec.Destination
	for _, c := range im.clusters {
		if c.Name == to.Name || c.Server == to.Server {
			to.Name, to.Server = c.Name, c.Server
		}
	}
}

// combineSources merges the two add-ons of an Application if one is a chart and the other a folder. An add-on
// has one git source, so if both use git, they must use the same repository and revision.
func (a *app) combineSources() {
	if a.kind != kindApplication || len(a.addons) != 2 || a.addons[0].chart == a.addons[1].chart {
		return
	}
	chart, folder := a.addons[0], a.addons[1]
	if folder.chart {
		chart, folder = folder, chart
	}

	if folder.mayBeChart || !chart.canInclude(folder) {
		return
	}
	if chart.Spec.Source.Helm != nil {
		// The chart comes from a Helm repository, so its git source, if any, only supplies values files. Clear it,
		// so that chart.include replaces it with the folder's git source, which has the same repository and revision.
		chart.Spec.Source.Git = nil
	}
	chart.include(folder)
	chart.Spec.Directory, chart.Spec.Omit = folder.Spec.Directory, folder.Spec.Omit
	chart.Spec.HookTimeout = max(chart.Spec.HookTimeout, folder.Spec.HookTimeout)
	a.addons = []*addon{chart}
}

// remoteCluster returns the name of the destination cluster, or "" for the cluster that Argo CD runs in.
func (spec *argoSpec) remoteCluster() string {
	to := spec.Destination
	server, err := url.Parse(to.Server)
	if err != nil {
		return to.Name
	}
	if to.Name == "in-cluster" || strings.HasPrefix(server.Hostname(), "kubernetes.default") {
		return ""
	}
	return cmp.Or(to.Name, server.Hostname())
}

func (p syncPolicy) apply(a *app, spec *addons.AddonSpec) {
	auto := p.Automated
	if spec.ManualSync = auto == nil || auto.Enabled != nil && !*auto.Enabled; !spec.ManualSync {
		if spec.Prune = auto.Prune; !auto.SelfHeal {
			a.note("selfHeal is off, but the add-on corrects drift; set manualSync to approve each change")
		}
	}
	if p.Misplaced != nil {
		a.note("preserveResourcesOnDeletion has no effect in an Application; it belongs in the syncPolicy of an ApplicationSet")
	}
	for _, option := range p.SyncOptions {
		applySyncOption(a, spec, option)
	}
	if spec.CreateNamespace { // Argo CD ignores the metadata otherwise
		spec.NamespaceMetadata = p.ManagedNamespaceMetadata
	}
}

func applySyncOption(a *app, spec *addons.AddonSpec, option string) {
	switch name, value, _ := strings.Cut(option, "="); {
	case name == "CreateNamespace":
		spec.CreateNamespace = value == "true"
	case name == "Prune":
		spec.Prune = spec.Prune && value == "true"
	case option == "Replace=true" || option == "Force=true":
		spec.ReplacePolicy = addons.ReplaceOnApproval
	case option == "Delete=false" || option == "Delete=confirm":
		a.note("the sync option %s is not carried over: an uninstall deletes its objects", option)
	case option == "SkipDryRunOnMissingResource=true":
		// A patch that annotated every object would block the adoption, and overwrite the objects' own options.
		a.note("the sync option %s is not carried over: if an operator creates a CRD for this app, "+
			"put the option in the annotation argocd.argoproj.io/sync-options of each object of that kind", option)
	case value != "false" && !slices.Contains(harmlessSyncOptions, name):
		a.note("the sync option %s is not carried over", option)
	}
}

func (spec *argoSpec) ignores(a *app) (all []addons.IgnoredDifference) {
	for _, rule := range spec.IgnoreDifferences {
		for _, expression := range rule.JQPathExpressions {
			if pointer, ok := jqPointer(expression); ok {
				rule.JSONPointers = append(rule.JSONPointers, pointer)
			} else {
				a.note("ignoring %s of %s is not carried over; if the source sets it, add jsonPointers", expression, rule.Kind)
			}
		}
		if len(rule.ManagedFieldsManagers) > 0 {
			a.note("ignoreDifferences.managedFieldsManagers (%s) is not carried over; if the source sets those fields, add jsonPointers",
				strings.Join(rule.ManagedFieldsManagers, ", "))
		}
		// Argo CD skips a pointer without a leading slash.
		rule.JSONPointers = slices.DeleteFunc(rule.JSONPointers, func(p string) bool { return !strings.HasPrefix(p, "/") })
		if len(rule.JSONPointers) > 0 {
			all = append(all, rule.IgnoredDifference)
		}
	}
	return all
}

// jqPointer converts a jq path without filters or functions to a JSON pointer.
func jqPointer(expression string) (pointer string, ok bool) {
	for rest := strings.TrimSpace(expression); rest != ""; {
		step := jqStep.FindStringSubmatch(rest)
		if step == nil {
			return "", false
		}

		key := strings.NewReplacer("~", "~0", "/", "~1").Replace(strings.Join(step[1:], ""))

		if isEveryItem := step[len(step)-1] != ""; isEveryItem {
			key = "*"
		}

		pointer += "/" + key
		rest = rest[len(step[0]):]
	}

	// Ignoring every entry of a map or a list is ignoring the whole.
	pointer = strings.TrimSuffix(pointer, "/*")

	return pointer, pointer != ""
}
