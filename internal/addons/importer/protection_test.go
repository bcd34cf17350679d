package importer_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestFluxProvidersAreConvertedOrNamed(t *testing.T) {
	const (
		ecr    = "url: 'oci://123456789012.dkr.ecr.eu-west-1.amazonaws.com/charts', type: oci, "
		public = "url: 'oci://public.ecr.aws/karpenter', type: oci, provider: aws"
		token  = "web-charts-token"
	)
	repository := func(fields, release string) string {
		return archived("web.yaml", strings.Replace(releaseText(release), "url: 'https://charts.example'", fields, 1))
	}
	artifact := func(fields string) string {
		return releaseWithChart("chart: {kind: OCIRepository, spec: {url: 'oci://shop.azurecr.io/shop', ref: {tag: 1.0.0}, " + fields + "}}")
	}

	runCases(t, map[string]importCase{
		"a HelmRepository": {archive: repository(ecr+"provider: aws", ""), has: []string{"  provider: aws\n", "give Fairlead's worker the aws identity"}, lacks: []string{token}},
		"an OCIRepository": {archive: artifact("provider: azure"), has: []string{"  provider: azure\n"}, lacks: []string{"credentialsSecretRef"}},
		"generic":          {archive: repository(ecr+"provider: generic", ""), has: []string{"1 ready"}, lacks: []string{"provider", "credentialsSecretRef"}},
		"with a Secret":    {archive: repository(ecr+"provider: aws, secretRef: {name: login}", ""), has: []string{"name: web-login"}, lacks: []string{"provider"}},
		"another host":     {archive: repository(ecr+"provider: gcp", ""), has: []string{"1 ready", token, "for that host"}, lacks: []string{"provider:"}},
		"a sovereign cloud": {
			archive: repository("url: 'oci://123456789012.dkr.ecr.eusc-de-east-1.amazonaws.eu', type: oci, provider: aws", ""), has: []string{"  provider: aws\n"}, lacks: []string{token},
		},
		"public ECR": {archive: repository(public, ""), has: []string{"1 ready", "anonymously"}, lacks: []string{"provider:", "credentialsSecretRef"}},
		"public ECR for a confined add-on": {
			archive: repository(public+", serviceAccountName: a", "serviceAccountName: team"), has: []string{"1 ready", "anonymously"}, lacks: []string{"credentialsSecretRef"},
		},
		"public ECR with a Secret": {archive: repository(public+", secretRef: {name: login}", ""), has: []string{"name: web-login"}, lacks: []string{"anonymously"}},
		"a host like public ECR":   {archive: repository(strings.Replace(public, ".aws/", ".aws.example/", 1), ""), has: []string{token}, lacks: []string{"provider:"}},
		"the source's account": {
			archive: artifact("provider: azure, serviceAccountName: a"), has: []string{"1 ready", "for a source's own serviceAccountName"}, lacks: []string{"provider:"},
		},
		"a confined add-on": {
			archive: repository(ecr+"provider: aws", "serviceAccountName: team"),
			has:     []string{"1 ready", "name: charts-token", "for an add-on with serviceAccountRef"}, lacks: []string{"provider:"},
		},
	})
}

func TestLostSignatureChecksMustBeAccepted(t *testing.T) {
	const verify = "verify: {provider: cosign}"
	warns := func(source string) []string {
		return []string{"skipped\nwarning: Flux verifies the signature of " + source + ", but", "# Warning: Flux verifies the signature of " + source}
	}
	git := archived("source.yaml", "{apiVersion: source.toolkit.fluxcd.io/v1, kind: GitRepository, metadata: {name: flux-system, namespace: flux-system}, "+
		"spec: {url: 'https://git.example/a', verify: {mode: HEAD, secretRef: {name: keys}}}}") + archived("ks.yaml", kustomizationText("apps", "apps", ""))
	chart := archived("chart.yaml", "{apiVersion: source.toolkit.fluxcd.io/v1, kind: HelmChart, metadata: {name: c, namespace: web}, "+
		"spec: {chart: shop, version: 1.0.0, sourceRef: {kind: HelmRepository, name: charts}, "+verify+"}}\n---\n"+strings.Split(releaseText(""), "---")[0])

	// The parent cannot be imported, but the release that it has deployed can.
	const owned = "namespace: web, uid: %s, resourceVersion: '1', labels: {kustomize.toolkit.fluxcd.io/name: apps, kustomize.toolkit.fluxcd.io/namespace: web}"

	dump := "apiVersion: v1\nkind: List\nitems:\n- {apiVersion: source.toolkit.fluxcd.io/v1, kind: OCIRepository, metadata: {name: fleet, namespace: web, uid: a, resourceVersion: '1'}, " +
		"spec: {url: 'oci://a.example/fleet', " + verify + "}}\n- " +
		"{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: apps, namespace: web, uid: b, resourceVersion: '1'}, " +
		"spec: {path: ./apps, sourceRef: {kind: OCIRepository, name: fleet}}}\n- " +
		"{apiVersion: source.toolkit.fluxcd.io/v1, kind: HelmRepository, metadata: {name: charts, " + fmt.Sprintf(owned, "c") + "}, spec: {url: 'https://charts.example'}}\n- " +
		"{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: web, " + fmt.Sprintf(owned, "d") + "}, " +
		"spec: {chart: {spec: {chart: web, version: 1.0.0, sourceRef: {kind: HelmRepository, name: charts}}}}}\n"

	runLosses(t, map[string]importCase{
		"a chart template": {archive: archived("web.yaml", strings.Replace(releaseText(""), "chart: web,", "chart: web, "+verify+",", 1)), has: warns("the chart of HelmRelease web/web")},
		"a HelmChart":      {archive: chart + releaseWithChart("chartRef: {kind: HelmChart, name: c}"), has: warns("the chart of HelmRelease web/shop")},
		"an OCIRepository": {
			archive: releaseWithChart("chart: {kind: OCIRepository, spec: {url: 'oci://a.example/shop', ref: {tag: 1.0.0}, " + verify + "}}"), has: warns("OCIRepository web/web-shop"),
		},
		"a GitRepository":          {archive: git + archived("apps/settings.yaml", configMapText("a: b")), has: warns("GitRepository flux-system/flux-system")},
		"a parent's GitRepository": {archive: git + archived("apps/web.yaml", releaseText("")), has: warns("GitRepository flux-system/flux-system")},
		"a parent's OCIRepository": {archive: archived("dump.yaml", dump), args: "-f dump.yaml", has: []string{"Flux verifies the signature of OCIRepository web/fleet"}},
	})
}

func TestAnOCISourceIsAChartOnlyWithEvidence(t *testing.T) {
	application := func(repo, source, status string) string {
		return archived("app.yaml", strings.Replace(applicationText("web", "targetRevision: 1.0.0, "+source), "https://git.example/a", "oci://a.example/"+repo, 1)+status)
	}
	chart := []string{"1 ready", "  chart: web\n"}
	manifests := []string{"1 ready", "oci:\n  repo: oci://a.example/charts/web\n"}

	runCases(t, map[string]importCase{
		"no evidence":         {archive: application("web", "path: .", ""), has: []string{"0 ready", "may be a chart or an OCI artifact of manifests"}},
		"Helm settings":       {archive: application("web", "path: ., helm: {releaseName: web}", ""), has: chart},
		"other Helm settings": {archive: application("web", "path: ., helm: {skipTests: true}", ""), has: chart},
		"a chart field":       {archive: application("web", "chart: web", ""), has: chart},
		"a status of Helm":    {archive: application("web", "path: .", "status: {sourceType: Helm}\n"), has: chart},
		"its name":            {archive: application("bitnamicharts/web", "path: .", ""), has: []string{"1 ready", "because of its name"}},
		"another status":      {archive: application("charts/web", "path: .", "status: {sourceType: Directory}\n"), has: manifests},
		"kustomize settings":  {archive: application("charts/web", "path: ., kustomize: {namePrefix: a}", ""), has: manifests},
	})
}

func TestALostOrderOfClustersIsReported(t *testing.T) {
	const (
		rolling = "strategy: {type: RollingSync}, "
		spec    = "spec: {destination: {name: '%s', namespace: dns}, source: {repoURL: 'https://charts.example', chart: dns, targetRevision: 1.0.0}}"
		names   = "\nwarning: ApplicationSet argocd/dns gives its add-ons another name in each cluster, such as prd-dns and stg-dns, but follow matches add-ons by name"
		order   = "\nwarning: the RollingSync of ApplicationSet argocd/dns is not carried over"
	)

	set := func(strategy, cluster string) string {
		return "{apiVersion: argoproj.io/v1alpha1, kind: ApplicationSet, metadata: {name: dns, namespace: argocd}, spec: {" + strategy +
			"generators: [{list: {elements: [{c: stg}, {c: prd}]}}], template: {metadata: {name: '{{c}}-dns'}, " + fmt.Sprintf(spec, cluster) + "}}}"
	}
	generated := func(cluster string) string {
		return "{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: " + cluster + "-dns, namespace: argocd, " +
			"ownerReferences: [{kind: ApplicationSet, name: dns}]}, " + fmt.Sprintf(spec, cluster) + "}"
	}
	saved := archived("saved.yaml", kubectlList(set(rolling, "{{c}}"), generated("stg"), generated("prd")))
	files := archived("set.yaml", set(rolling, "{{c}}"))
	blocked := []string{"0 ready", "the RollingSync of ApplicationSet argocd/dns is not carried over", "pass " + acceptLoss}

	runCases(t, map[string]importCase{
		"files":                   {archive: files, has: blocked},
		"saved objects":           {archive: saved, args: "-f saved.yaml", has: blocked},
		"accepted, files":         {archive: files, args: "-f . " + acceptLoss, has: []string{names, order, "name: stg-dns\n", "# Warning: the RollingSync"}},
		"accepted, saved objects": {archive: saved, args: "-f saved.yaml " + acceptLoss, has: []string{names, order}},
		"one app at a time":       {archive: saved, args: "-f saved.yaml prd-dns " + acceptLoss, has: []string{names, order}},
		"no strategy":             {archive: archived("set.yaml", set("", "{{c}}")), has: []string{names}, lacks: []string{order, "same software"}},
		"one cluster":             {archive: archived("set.yaml", set(rolling, "in-cluster")), args: "-f . " + acceptLoss, has: []string{order}, lacks: []string{"another name"}},
	})
}

func TestOtherNamesWithoutACommonApplicationSetAreAWarning(t *testing.T) {
	const warning = "\nwarning: add-ons such as prd-dns and stg-dns seem to be the same software in several clusters, but follow matches add-ons by name"

	app := func(name, cluster, chart string) string {
		return "---\n{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: " + name + ", namespace: argocd}, spec: {" +
			"destination: {name: " + cluster + ", namespace: dns}, source: {repoURL: 'https://charts.example', chart: " + chart + ", targetRevision: 1.0.0}}}\n"
	}
	sameChart := archived("apps.yaml", app("stg-dns", "staging", "dns")+app("prd-dns", "production", "dns"))
	silent := []string{"warning:"}

	runCases(t, map[string]importCase{
		"the same chart":        {archive: sameChart, has: []string{warning}},
		"one app at a time":     {archive: sameChart, args: "-f apps.yaml prd-dns", has: []string{warning}},
		"named after a cluster": {archive: archived("apps.yaml", app("stg-dns", "stg", "dns-next")+app("prd-dns", "prd", "dns")), has: []string{warning}},
		"other software":        {archive: archived("apps.yaml", app("stg-dns", "stg", "dns")+app("prd-web", "prd", "web")), lacks: silent},
		"one cluster":           {archive: archived("apps.yaml", app("stg-dns", "main", "dns")+app("prd-dns", "main", "dns")), lacks: silent},
	})
}

func TestEveryItemOfAnIgnoredListIsConverted(t *testing.T) {
	cases := map[string]importCase{}

	for path, pointer := range map[string]string{
		".webhooks[].clientConfig.caBundle":       "/webhooks/*/clientConfig/caBundle",
		".webhooks[]?.clientConfig.caBundle":      "/webhooks/*/clientConfig/caBundle",
		".webhooks.[] | .rules[].scope":           "/webhooks/*/rules/*/scope",
		`.webhooks[] | select(.name == "a") | .b`: "",
		".metadata.annotations[]":                 "/metadata/annotations",
		".spec.containers[].resources[]":          "/spec/containers/*/resources",
		".spec.tenants[].quota":                   "/spec/tenants/*/quota",
		".[]":                                     "",
	} {
		text := strings.Replace(plainApp, "spec: {", "spec: {ignoreDifferences: [{kind: A, jqPathExpressions: ['"+path+"']}], ", 1)
		c := importCase{archive: archived("web.yaml", text), has: []string{"  - " + pointer + "\n"}, lacks: []string{"is not carried over"}}

		if pointer == "" {
			c.has = []string{"ignoring " + path + " of A is not carried over"}
			c.lacks = []string{"jsonPointers:"}
		}

		cases[path] = c
	}

	runCases(t, cases)
}
