package importer

import (
	"maps"
	"slices"
	"strings"
)

// harmless lists the fields that are dropped without a note, by kind and reason. A name is a field's path in the
// spec, or the end of that path, and includes the fields below it.
var harmless = map[string]map[string][]string{
	kindApplication: {
		"it is only displayed":                                {"info"},
		"an add-on has its own history and retries":           {"revisionHistoryLimit", "syncPolicy.retry"},
		"an empty render never deletes anything":              {"allowEmpty"},
		"Fairlead has one version of each tool":               {"helm.version", "kustomize.version"},
		"credentials are sent only to the repository's host":  {"helm.passCredentials"},
		"chart tests run only if the add-on enables them":     {"helm.skipTests"},
		"labels and annotations always replace existing ones": {"kustomize.forceCommonLabels", "kustomize.forceCommonAnnotations"},
	},
	kindAppProject: {
		"it is only displayed":                  {"description"},
		"a sync that has begun always finishes": {"syncOverrun"},
	},
	kindKustomization: {
		"Fairlead watches objects and has its own retries":     {"interval", "retryInterval"},
		"an add-on checks all its objects, without a deadline": {"wait", "healthChecks", "timeout"},
		"the API server validates every plan":                  {"validation"},
		"the files show which keys they need":                  {"decryption.provider", "decryption.serviceAccountName"},
		"the kind identifies the object":                       {"sourceRef.apiVersion", "target.version"},
	},
	kindHelmRelease: {
		"Fairlead watches objects and has its own retries": {
			"interval", "retryInterval", "persistentClient", "install.remediation", "install.strategy", "replace",
		},
		"an add-on has its own history":                      {"maxHistory", "keepHistory"},
		"an add-on always checks its objects' health":        {"waitStrategy", "disableWait", "disableWaitForJobs"},
		"the API server validates every plan":                {"disableOpenAPIValidation"},
		"objects are applied on the server and then pruned":  {"serverSideApply", "force", "recreate", "cleanupOnFail", "chartNameChangeStrategy"},
		"an adoption that changes an object needs approval":  {"disableTakeOwnership"},
		"patches apply to objects and hooks alike":           {"postRenderStrategy"},
		"it describes Flux's own HelmChart object":           {"chart.metadata"},
		"a chart from a repository changes with its version": {"reconcileStrategy"},
		"the kind identifies the object":                     {"sourceRef.apiVersion", "chartRef.apiVersion", "target.version"},
	},
}

// harmlessIn returns the names of a kind's harmless fields.
func harmlessIn(kind string) []string {
	return slices.Concat(slices.Collect(maps.Values(harmless[kind]))...)
}

// isAmong reports whether the field at a path, such as sources[0].helm.version, is one of the named ones.
func isAmong(path string, names []string) bool {
	path = "." + strings.ReplaceAll(path, "[", ".[") + "."
	return slices.ContainsFunc(names, func(name string) bool { return strings.Contains(path, "."+name+".") })
}
