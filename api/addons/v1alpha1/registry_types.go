package v1alpha1

import (
	"fmt"
	"regexp"
)

// RegistryProvider names the cloud whose workload identity logs in to a registry.
//
// +kubebuilder:validation:Enum=aws;gcp;azure
type RegistryProvider string

// The clouds that issue registry logins.
const (
	RegistryProviderAWS   RegistryProvider = "aws"
	RegistryProviderGCP   RegistryProvider = "gcp"
	RegistryProviderAzure RegistryProvider = "azure"
)

// The components of an ECR host. The form of the region is strict, because S3 buckets have hosts such as
// NAME.s3-eu-west-1.amazonaws.com.
const (
	ecrRegion = `([a-z]{2}|eusc)(-[a-z]+)+-[0-9]+`
	// ecrDomain has the domain of each AWS partition.
	ecrDomain          = `(amazonaws[.](com|com[.]cn|eu)|c2s[.]ic[.]gov|sc2s[.]sgov[.]gov|cloud[.]adc-e[.]uk|csp[.]hci[.]ic[.]gov)`
	ecrDualStackDomain = `on[.](aws|amazonwebservices[.]com[.]cn)`
)

// cloudRegistries has the repositories that may receive each cloud's token. A port, a user name and any other scheme
// do not match.
var cloudRegistries = map[RegistryProvider]struct {
	repo    *regexp.Regexp
	example string
}{
	RegistryProviderAWS: {
		regexp.MustCompile(`^oci://[0-9]{12}[.]dkr([.]ecr(-fips)?[.]` + ecrRegion + `[.]` + ecrDomain + `|` +
			`-ecr(-fips)?[.]` + ecrRegion + `[.]` + ecrDualStackDomain + `)(/|$)`),
		"oci://ACCOUNT.dkr.ecr.REGION.amazonaws.com",
	},
	RegistryProviderGCP:   {regexp.MustCompile(`^oci://(([a-z]+[.])?gcr[.]io|[a-z0-9-]+-docker[.]pkg[.]dev)(/|$)`), "oci://LOCATION-docker.pkg.dev"},
	RegistryProviderAzure: {regexp.MustCompile(`^oci://[a-z0-9-]+([.][a-z0-9]+[.]geo)?[.]azurecr[.](io|cn|us)(/|$)`), "oci://NAME.azurecr.io"},
}

// Check returns an error unless repo is in a registry of that cloud. The error does not quote repo.
func (p RegistryProvider) Check(repo string) error {
	cloud, known := cloudRegistries[p]
	if !known {
		return fmt.Errorf("provider %q is not aws, gcp or azure", p)
	}

	if !cloud.repo.MatchString(repo) {
		return fmt.Errorf("provider %s requires a registry of that cloud, such as %s, in lower case and without a port", p, cloud.example)
	}

	return nil
}

// IdentityLogins returns the repositories that the source logs in to with a workload identity: that of source.helm
// or source.oci, and those of the dependencies.
func (s *AddonSource) IdentityLogins() (all []ChartCredentials) {
	if from, ok := s.Registry(); ok && from.Provider != "" {
		all = append(all, ChartCredentials{Repo: from.Repo, Provider: from.Provider})
	}

	if s.Git == nil || s.Git.Dependencies == nil {
		return all
	}

	for _, entry := range s.Git.Dependencies.Credentials {
		if entry.Provider != "" {
			all = append(all, entry)
		}
	}

	return all
}
