package gitsync

import (
	"cmp"
	"fmt"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// maxSelection bounds status.pins and status.unselected.
const maxSelection = 500

// recordSelection records in s what the clusters file and the overrides mean for this cluster.
func (p *plan) recordSelection(s *addons.GitSyncStatus) {
	s.Pins = p.pins()
	s.Warning = p.entryWarning()
	s.Unselected = nil

	for _, f := range p.tip.Unselected {
		// Another file may define the add-on for this cluster.
		if len(s.Unselected) < maxSelection && p.tip.Find(f.Name, "") == nil {
			s.Unselected = append(s.Unselected, truncateLine(f.Name))
		}
	}
}

// pins returns the fields with which overrides choose the sources of this cluster's add-ons.
func (p *plan) pins() (pins []addons.Pin) {
	clusters := p.tip.Clusters(p.tip.FS)

	for _, f := range p.tip.Files {
		if f.Err != nil || !f.NeedsCluster() {
			continue
		}

		helm := cmp.Or(f.Definition.Spec.Source.Helm, &addons.HelmSource{})
		git := cmp.Or(f.Definition.Spec.Source.Git, &addons.GitSource{})
		oci := cmp.Or(f.Definition.Spec.Source.OCI, &addons.OCISource{})

		for _, pin := range []addons.Pin{
			{Field: "helm.chart", Value: helm.Chart}, {Field: "helm.version", Value: helm.Version},
			{Field: "git.path", Value: git.Path}, {Field: "git.revision", Value: git.Revision},
			{Field: "oci.tag", Value: oci.Tag}, {Field: "oci.semver", Value: oci.Semver}, {Field: "oci.digest", Value: oci.Digest},
		} {
			if pin.Value != "" && f.Template.Overrides(clusters.Find(p.tip.Cluster), pin.Field) {
				pins = append(pins, addons.Pin{Addon: f.Name, Field: pin.Field, Value: truncateLine(pin.Value)})
			}
		}
	}

	return pins[:min(len(pins), maxSelection)]
}

// entryWarning returns a warning if the clusters file has an entry with this installation's name, but the GitSync reads
// another, as after it was copied from another cluster.
func (p *plan) entryWarning() string {
	if p.tip.Cluster == "" || p.tip.Cluster == p.clusterName || p.tip.Clusters(p.tip.FS).Find(p.clusterName) == nil {
		return ""
	}

	return fmt.Sprintf("spec.cluster is %s, but --cluster-name is %s, which is another entry of %s", p.tip.Cluster, p.clusterName, p.tip.ClustersFile)
}
