package definition_test

import (
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/definition"
)

// TestParseRejectsWhatTheCRDRejects checks that Parse and the API server both reject each invalid input.
func TestParseRejectsWhatTheCRDRejects(t *testing.T) {
	long := func(n int) string { return strings.Repeat("a", n) }
	helm := func(s addons.HelmSource) func(*addons.Addon) {
		return func(a *addons.Addon) { a.Spec.Source.Helm = &s }
	}
	folder := func(repo, path string) func(*addons.Addon) {
		return func(a *addons.Addon) {
			a.Spec.Source = addons.AddonSource{Git: &addons.GitSource{Repo: repo, Path: path}}
		}
	}
	repo := func(url string) func(*addons.Addon) {
		return helm(addons.HelmSource{Repo: url, Chart: "web", Version: "1.0.0"})
	}
	for name, test := range map[string]struct {
		text string
		// object introduces into a valid Addon the same mistake that text contains.
		object  func(*addons.Addon)
		wantErr string
		// serverErr is the expected API server message, if the CRD has a custom one.
		serverErr string
	}{
		"a name too long for a label":   {text: "name: " + long(64) + "\nnamespace: web\n" + chart, object: func(a *addons.Addon) { a.Name = long(64) }, wantErr: "web.yaml:1: name has 64 characters; the limit is 63"},
		"a name too long for a release": {text: "name: " + long(54) + "\nnamespace: web\n" + chart, object: func(a *addons.Addon) { a.Name = long(54) }, wantErr: "web.yaml:1: name is also the Helm release name, which is limited to 53 characters: set releaseName", serverErr: "the name is also the Helm release name, which is limited to 53 characters: set spec.releaseName"},
		"no namespace":                  {text: "name: web\n" + chart, object: func(a *addons.Addon) { a.Spec.Namespace = "" }, wantErr: "namespace is missing"},
		"an invalid namespace":          {text: "name: web\nnamespace: No_Way\n" + chart, object: func(a *addons.Addon) { a.Spec.Namespace = "No_Way" }, wantErr: "web.yaml:2: namespace is"},
		"neither chart nor folder":      {text: base, object: func(a *addons.Addon) { a.Spec.Source = addons.AddonSource{} }, wantErr: "set helm, git or both", serverErr: "set source.helm, source.git or both"},
		"two folders beside a chart": {text: base + chart + "git: {path: web, manifests: more}\n", object: func(a *addons.Addon) {
			a.Spec.Source.Git = &addons.GitSource{Repo: "a/b", Path: "web", Manifests: "more"}
		}, wantErr: "web.yaml:4: with helm, name the folder of manifests in git.path", serverErr: "name the folder of manifests in source.git.path"},
		"manifests outside of the repository": {text: git("manifests: ../x"), object: func(a *addons.Addon) { folder("a/b", "web")(a); a.Spec.Source.Git.Manifests = "../x" }, wantErr: "git.manifests must not leave the repository"},
		"substitute.from without a source":    {text: base + chart + "substitute: {from: [{}]}\n", object: func(a *addons.Addon) { a.Spec.Substitute = &addons.Substitute{From: []addons.VariablesSource{{}}} }, wantErr: "set exactly one of secretRef and configMapRef in each of substitute.from"},
		"an account without a namespace":      {text: base + chart + "serviceAccountRef: {name: a}\n", object: func(a *addons.Addon) { a.Spec.ServiceAccountRef = &addons.ServiceAccountRef{Name: "a"} }, wantErr: "serviceAccountRef.namespace is missing"},
		"decryption without a key":            {text: base + chart + "decryption: {}\n", object: func(a *addons.Addon) { a.Spec.Decryption = &addons.Decryption{} }, wantErr: "decryption.secretRef.name is missing"},
		"a path as the chart repository":      {text: base + "helm: {repo: charts/web, chart: web, version: 1.0.0}\n", object: repo("charts/web"), wantErr: "helm.repo must be a URL that begins with https://, http:// or oci://", serverErr: "source.helm.repo must be a URL that begins with https://, http:// or oci://"},
		"a password in the chart's URL":       {text: base + "helm: {repo: 'https://u:p@charts.example.com', chart: web, version: 1.0.0}\n", object: repo("https://u:p@charts.example.com"), wantErr: "helm.repo must not contain a user name or password: put them in a Secret and name it in helm.credentialsSecretRef", serverErr: "source.helm.repo must not contain a user name or password: put them in a Secret and name it in source.helm.credentialsSecretRef"},
		"no chart repository":                 {text: base + "helm: {chart: web, version: 1.0.0}\n", object: repo(""), wantErr: "web.yaml:3: helm.repo is missing"},
		"an invalid chart name":               {text: base + "helm: {repo: 'https://a.example.com', chart: ../web/, version: 1.0.0}\n", object: helm(addons.HelmSource{Repo: "https://a.example.com", Chart: "../web/", Version: "1.0.0"}), wantErr: "helm.chart is"},
		"no version":                          {text: base + "helm: {repo: 'https://a.example.com', chart: web}\n", object: helm(addons.HelmSource{Repo: "https://a.example.com", Chart: "web"}), wantErr: "helm.version is missing"},
		"an invalid version":                  {text: base + "helm: {repo: 'https://a.example.com', chart: web, version: $(id)}\n", object: helm(addons.HelmSource{Repo: "https://a.example.com", Chart: "web", Version: "$(id)"}), wantErr: "helm.version is"},
		"an invalid repository":               {text: git("repo: gitops"), object: folder("gitops", "web"), wantErr: "git.repo must be owner/name, a URL that begins with https://, http:// or file:///, or an absolute path", serverErr: "source.git.repo must be owner/name, a URL that begins with https://, http:// or file:///, or an absolute path"},
		"a token in the repository's URL":     {text: git("repo: 'https://token@git.example.com/a'"), object: folder("https://token@git.example.com/a", "web"), wantErr: "git.repo must not contain a user name or password: put them in a Secret and name it in git.credentialsSecretRef", serverErr: "source.git.repo must not contain a user name or password: put them in a Secret and name it in source.git.credentialsSecretRef"},
		"no path":                             {text: base + "git: {repo: a/b}\n", object: folder("a/b", ""), wantErr: "web.yaml:3: git.path is missing"},
		"an absolute path":                    {text: base + "git: {path: /etc}\n", object: folder("a/b", "/etc"), wantErr: "git.path must be relative to the repository root: remove the leading slash", serverErr: "source.git.path must be relative to the repository root: remove the leading slash"},
		"a path out of the repository":        {text: base + "git: {path: web/../../other}\n", object: folder("a/b", "web/../../other"), wantErr: "git.path must not leave the repository: remove the .. segments", serverErr: "source.git.path must not leave the repository: remove the .. segments"},
		"a path that ends in ..":              {text: base + "git: {path: web/..}\n", object: folder("a/b", "web/.."), wantErr: "git.path must not leave the repository"},
		"a revision that is an option":        {text: git("revision: --upload-pack=x"), object: func(a *addons.Addon) { folder("a/b", "web")(a); a.Spec.Source.Git.Revision = "--upload-pack=x" }, wantErr: "git.revision is"},
		"credentials without a name": {text: git("credentialsSecretRef: {}"), object: func(a *addons.Addon) {
			folder("a/b", "web")(a)
			a.Spec.Source.Git.CredentialsSecretRef = &addons.SecretRef{}
		}, wantErr: "git.credentialsSecretRef.name is missing"},
		"a provider and a Secret": {
			text:    base + "helm: {repo: 'oci://gcr.io/a', chart: web, version: 1.0.0, provider: gcp, credentialsSecretRef: {name: a}}\n",
			object:  helm(addons.HelmSource{Repo: "oci://gcr.io/a", Chart: "web", Version: "1.0.0", Provider: "gcp", CredentialsSecretRef: &addons.SecretRef{Name: "a"}}),
			wantErr: "set only one of helm.provider and", serverErr: "set only one of provider and",
		},
		"a provider for another cloud's registry": {
			text:    base + "helm: {repo: 'oci://gcr.io/a', chart: web, version: 1.0.0, provider: aws}\n",
			object:  helm(addons.HelmSource{Repo: "oci://gcr.io/a", Chart: "web", Version: "1.0.0", Provider: "aws"}),
			wantErr: "web.yaml:3: helm.provider: provider aws requires a registry of that cloud", serverErr: "registry of that cloud",
		},
		"a provider for a dependency's classic repository": {
			text: git("dependencies: {credentials: [{repo: 'https://gcr.io', provider: gcp}]}"), object: dependency(addons.ChartCredentials{Repo: "https://gcr.io", Provider: "gcp"}),
			wantErr: "credentials[0].provider: provider gcp requires a registry of that cloud", serverErr: "registry of that cloud",
		},
		"a dependency without a login": {
			text: git("dependencies: {credentials: [{repo: 'oci://gcr.io'}]}"), object: dependency(addons.ChartCredentials{Repo: "oci://gcr.io"}),
			wantErr: "set exactly one of git.dependencies.credentials[0].secretRef.name and", serverErr: "set exactly one of secretRef and provider",
		},
		"a dependency with two logins": {
			text:    git("dependencies: {credentials: [{repo: 'oci://gcr.io', provider: gcp, secretRef: {name: a}}]}"),
			object:  dependency(addons.ChartCredentials{Repo: "oci://gcr.io", Provider: "gcp", SecretRef: addons.SecretRef{Name: "a"}}),
			wantErr: "set exactly one of git.dependencies.credentials[0].secretRef.name and", serverErr: "set exactly one of secretRef and provider",
		},
		"an artifact beside a chart": {
			text: base + chart + "oci: {repo: 'oci://r.example.com/web'}\n", object: func(a *addons.Addon) { a.Spec.Source.OCI = &addons.OCISource{Repo: "oci://r.example.com/web"} },
			wantErr: "web.yaml:4: oci cannot be combined with helm or git", serverErr: "source.oci cannot be combined",
		},
		"a tag in the artifact's URL": {
			text: base + "oci: {repo: 'oci://r.example.com/web:1'}\n", object: artifact(addons.OCISource{Repo: "oci://r.example.com/web:1"}),
			wantErr: "oci.repo is invalid: write oci://HOST/PATH",
		},
		"a range as the artifact's tag": {
			text: base + "oci: {repo: 'oci://r.example.com/web', tag: ^6}\n", object: artifact(addons.OCISource{Repo: "oci://r.example.com/web", Tag: "^6"}),
			wantErr: "put a range in oci.semver",
		},
		"a path out of the artifact": {
			text: base + "oci: {repo: 'oci://r.example.com/web', path: ../a}\n", object: artifact(addons.OCISource{Repo: "oci://r.example.com/web", Path: "../a"}),
			wantErr: "oci.path must not leave", serverErr: "source.oci.path must be relative",
		},
		"a provider for an artifact elsewhere": {
			text: base + "oci: {repo: 'oci://r.example.com/web', provider: aws}\n", object: artifact(addons.OCISource{Repo: "oci://r.example.com/web", Provider: "aws"}),
			wantErr: "oci.provider: provider aws requires a registry of that cloud", serverErr: "registry of that cloud",
		},
		"values that are too long":    {text: base + chart + "values: {a: " + long(512<<10) + "}\n", object: func(a *addons.Addon) { a.Spec.Values = "a: " + long(512<<10) }, wantErr: "web.yaml:4: values has 524292 characters; the limit is 524288"},
		"valuesFrom without a source": {text: base + chart + "valuesFrom: [{}]\n", object: func(a *addons.Addon) { a.Spec.ValuesFrom = []addons.ValuesSource{{}} }, wantErr: "set exactly one of secretRef and configMapRef in each of valuesFrom", serverErr: "set exactly one of secretRef and configMapRef in each of valuesFrom"},
		"too many valuesFrom": {text: base + chart + "valuesFrom: [" + strings.Repeat("{secretRef: {name: a}},", 17) + "]\n", object: func(a *addons.Addon) {
			for range 17 {
				a.Spec.ValuesFrom = append(a.Spec.ValuesFrom, addons.ValuesSource{SecretRef: &addons.ValuesRef{Name: "a"}})
			}
		}, wantErr: "valuesFrom has 17 items; the limit is 16"},
		"an invalid release name":            {text: base + chart + "releaseName: Web\n", object: func(a *addons.Addon) { a.Spec.ReleaseName = "Web" }, wantErr: "web.yaml:4: releaseName is"},
		"a release name that is too long":    {text: base + chart + "releaseName: " + long(54) + "\n", object: func(a *addons.Addon) { a.Spec.ReleaseName = long(54) }, wantErr: "releaseName has 54 characters; the limit is 53"},
		"an unknown replace policy":          {text: base + chart + "replacePolicy: Always\n", object: func(a *addons.Addon) { a.Spec.ReplacePolicy = "Always" }, wantErr: "set Never or OnApproval"},
		"an unknown CRD policy":              {text: base + chart + "crds: Replace\n", object: func(a *addons.Addon) { a.Spec.CRDs = "Replace" }, wantErr: "set Apply, Create or Skip"},
		"a partial Helm version":             {text: base + chart + "helmVersion: v4\n", object: func(a *addons.Addon) { a.Spec.HelmVersion = "v4" }, wantErr: "write a version such as v4.0.0"},
		"a timeout without a unit":           {text: base + chart + "remediation: {timeout: '300'}\n", object: func(a *addons.Addon) { a.Spec.Remediation = &addons.Remediation{Timeout: "300"} }, wantErr: "write a duration such as 90s"},
		"a hook longer than a day":           {text: base + chart + "hookTimeout: 86401\n", object: func(a *addons.Addon) { a.Spec.HookTimeout = 86401 }, wantErr: "hookTimeout is 86401"},
		"a negative hook timeout":            {text: base + chart + "hookTimeout: -1\n", object: func(a *addons.Addon) { a.Spec.HookTimeout = -1 }, wantErr: "hookTimeout is -1"},
		"an add-on that depends on itself":   {text: base + chart + "dependsOn: [{name: web}]\n", object: func(a *addons.Addon) { a.Spec.DependsOn = []addons.Dependency{{Name: "web"}} }, wantErr: "an add-on cannot depend on itself: remove its own name from dependsOn", serverErr: "an add-on cannot depend on itself: remove its own name from spec.dependsOn"},
		"the same dependency twice":          {text: base + chart + "dependsOn: [{name: a}, {name: a}]\n", object: func(a *addons.Addon) { a.Spec.DependsOn = []addons.Dependency{{Name: "a"}, {Name: "a"}} }, wantErr: `dependsOn lists "a" twice`},
		"ignoreDifferences without a kind":   {text: base + chart + "ignoreDifferences: [{jsonPointers: [/a]}]\n", object: ignored(addons.IgnoredDifference{JSONPointers: []string{"/a"}}), wantErr: "ignoreDifferences[0].kind is missing"},
		"ignoreDifferences without pointers": {text: base + chart + "ignoreDifferences: [{kind: Secret}]\n", object: ignored(addons.IgnoredDifference{Kind: "Secret", JSONPointers: []string{}}), wantErr: "ignoreDifferences[0].jsonPointers is missing"},
		"an ignored field with a dot path":   {text: base + chart + "ignoreDifferences: [{kind: Secret, jsonPointers: [.spec]}]\n", object: ignored(addons.IgnoredDifference{Kind: "Secret", JSONPointers: []string{".spec"}}), wantErr: "write a JSON pointer such as /spec/replicas"},
		"a title that is too long":           {text: base + chart + "title: " + long(1025) + "\n", object: func(a *addons.Addon) { a.Spec.Title = long(1025) }, wantErr: "title has 1025 characters; the limit is 1024"},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := definition.Parse("web.yaml", []byte(test.text)); err == nil || !strings.Contains(err.Error(), test.wantErr) {
				t.Errorf("got %v, want an error that says %q", err, test.wantErr)
			}
			valid, err := definition.Parse("web.yaml", []byte(base+chart))
			if err != nil {
				t.Fatal(err)
			}
			a := valid.Addon()
			test.object(a)
			if err := createAndDelete(t, a); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), test.serverErr) {
				t.Errorf("the API server gave %v, want a refusal that says %q", err, test.serverErr)
			}
		})
	}
}

func artifact(from addons.OCISource) func(*addons.Addon) {
	return func(a *addons.Addon) { a.Spec.Source = addons.AddonSource{OCI: &from} }
}

func dependency(login addons.ChartCredentials) func(*addons.Addon) {
	return func(a *addons.Addon) {
		logins := &addons.ChartDependencies{Credentials: []addons.ChartCredentials{login}}
		a.Spec.Source = addons.AddonSource{Git: &addons.GitSource{Repo: "a/b", Path: "web", Dependencies: logins}}
	}
}

func TestAProviderIsAcceptedOnlyForItsCloudsRegistries(t *testing.T) {
	const ecr = "123456789012.dkr"

	owners := map[string]addons.RegistryProvider{
		ecr + ".ecr.eu-west-1.amazonaws.com":                "aws",
		ecr + ".ecr.cn-north-1.amazonaws.com.cn/charts":     "aws",
		ecr + ".ecr-fips.us-gov-west-1.amazonaws.com":       "aws",
		ecr + "-ecr.eu-west-1.on.aws":                       "aws",
		ecr + "-ecr-fips.us-east-1.on.aws":                  "aws",
		ecr + "-ecr.cn-north-1.on.amazonwebservices.com.cn": "aws",
		ecr + ".ecr.eusc-de-east-1.amazonaws.eu/charts":     "aws",
		ecr + ".ecr-fips.us-iso-east-1.c2s.ic.gov":          "aws",
		ecr + ".ecr.us-isob-east-1.sc2s.sgov.gov":           "aws",
		ecr + ".ecr.eu-isoe-west-1.cloud.adc-e.uk":          "aws",
		ecr + ".ecr.us-isof-south-1.csp.hci.ic.gov":         "aws",
		"shop.eastus2.geo.azurecr.io/charts":                "azure",
		"shop-a1b2.chinanorth3.geo.azurecr.cn":              "azure",
		"gcr.io/project":                                    "gcp",
		"eu.gcr.io":                                         "gcp",
		"europe-west1-docker.pkg.dev/project/charts":        "gcp",
		"shop.azurecr.io":                                   "azure",
		"shop-a1b2.azurecr.cn/charts":                       "azure",
		"shop.azurecr.us":                                   "azure",

		ecr + ".ecr.eu-west-1.amazonaws.com.example":        "",
		ecr + ".ecr.s3-eu-west-1.amazonaws.com":             "",
		ecr + ".ecr.s3.amazonaws.com":                       "",
		"a.example/" + ecr + ".ecr.eu-west-1.amazonaws.com": "",
		"gcr.io:8443":               "",
		"gcr.io@a.example":          "",
		"mygcr.io":                  "",
		"a.example?-docker.pkg.dev": "",
		"a.example#.azurecr.io":     "",
		"shop.azurecr.io.example":   "",

		ecr + ".ecr.eusc-de-east-1.amazonaws.eu.example": "",
		ecr + ".ecr.s3-eusc-de-east-1.amazonaws.eu":      "",
		ecr + ".ecr.eusc-de-east-1.amazonaws.eu.cn":      "",
		ecr + ".ecr.eu-isoe-west-1.cloud-adc-e.uk":       "",
		"shop.eastus2.geo.azurecr.io.example":            "",
		"shop.eastus2.geo-azurecr.io":                    "",
		"shop.eastus2.data.azurecr.io":                   "",
		"shop.azurecr.de":                                "",
		"public.ecr.aws":                                 "",
	}
	for repo, owner := range owners {
		for _, provider := range []addons.RegistryProvider{"aws", "gcp", "azure"} {
			text := fmt.Sprintf("name: web\nnamespace: web\nhelm: {repo: 'oci://%s', chart: web, version: 1.0.0, provider: %s}\n", repo, provider)

			d, err := definition.Parse("web.yaml", []byte(text))
			if (err == nil) != (provider == owner) {
				t.Errorf("%s with provider %s: error %v, want it accepted only with %q", repo, provider, err, owner)
			}

			if err != nil {
				continue
			}

			a := d.Addon()

			a.Spec.Source.Git = &addons.GitSource{Repo: "a/b", Dependencies: &addons.ChartDependencies{Credentials: a.Spec.Source.IdentityLogins()}}
			if err := createAndDelete(t, a); err != nil {
				t.Errorf("the API server refuses %s: %v", repo, err)
			}

			_, err = definition.Parse("web.yaml", []byte(text+"serviceAccountRef: {namespace: a, name: b}\n"))
			if err == nil || !strings.Contains(err.Error(), "cannot use the worker's identity") {
				t.Errorf("%s with serviceAccountRef: error %v, want a refusal", repo, err)
			}
		}
	}
}

func ignored(d addons.IgnoredDifference) func(*addons.Addon) {
	return func(a *addons.Addon) { a.Spec.IgnoreDifferences = []addons.IgnoredDifference{d} }
}
