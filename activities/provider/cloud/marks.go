package cloud

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"regexp"
	"strconv"
	"strings"

	"example.com/fairlead/activities/provider"
)

// The keys of the ownership marks, which a cloud stores as labels or tags. Running instances have them, so they
// must not change.
const (
	MarkPrefix   = "fairlead-"
	MarkCluster  = MarkPrefix + "cluster"
	MarkProvider = MarkPrefix + "provider"
	MarkUID      = MarkPrefix + "uid"
	// MarkProxy holds the Proxy's name. Not every name is a valid label value, so each provider stores it in its
	// own way.
	MarkProxy = MarkPrefix + "proxy"

	markNamespace   = MarkPrefix + "namespace"
	markIncarnation = MarkPrefix + "incarnation"
	markHash        = MarkPrefix + "hash"
	markPort        = MarkPrefix + "port"
)

// Marks writes and reads the ownership marks of one provider.
type Marks struct {
	// Cluster and Provider are the values of MarkCluster and MarkProvider.
	Cluster, Provider string

	clusterID string
}

// NewMarks returns the marks of a provider. If the cluster ID does not match validValue, its digest is used.
func NewMarks(clusterID, providerName string, validValue *regexp.Regexp) Marks {
	m := Marks{Cluster: clusterID, Provider: provider.LabelValue(providerName), clusterID: clusterID}
	if !validValue.MatchString(clusterID) {
		m.Cluster = fmt.Sprintf("%.16x", sha256.Sum256([]byte(clusterID)))
	}
	return m
}

// For returns the marks of a new instance, except for MarkProxy.
func (m Marks) For(req provider.Request) map[string]string {
	return map[string]string{
		MarkCluster:     m.Cluster,
		MarkProvider:    m.Provider,
		markNamespace:   req.Owner.Namespace,
		MarkUID:         req.Owner.UID,
		markIncarnation: fmt.Sprint(req.Incarnation),
		markHash:        strings.Replace(req.Hash, ":", "_", 1),
		markPort:        fmt.Sprint(req.Spec.ListenPort()),
	}
}

// Owns reports whether an instance belongs to this cluster. It checks the name as well as the marks, because
// cloning an instance copies its marks.
func (m Marks) Owns(name string, marks map[string]string) bool {
	return marks[MarkCluster] == m.Cluster && name == provider.InstanceName(marks[MarkUID])
}

// Read returns an instance with the Owner, Incarnation and Hash that marks record, and the proxy's port.
func (m Marks) Read(marks map[string]string) (inst provider.Instance, port int32) {
	// Ignore parse errors. A value that is missing or malformed, as after a manual edit, parses as zero, which
	// means unknown.
	incarnation, _ := strconv.ParseInt(marks[markIncarnation], 10, 64)
	number, _ := strconv.ParseInt(marks[markPort], 10, 32)
	return provider.Instance{
		Owner:       provider.Owner{Namespace: marks[markNamespace], Name: marks[MarkProxy], UID: marks[MarkUID], ClusterID: m.clusterID},
		Incarnation: incarnation,
		Hash:        strings.Replace(marks[markHash], "_", ":", 1),
	}, int32(number)
}

// Unmark deletes Fairlead's marks and retains all others.
func Unmark(marks map[string]string) {
	maps.DeleteFunc(marks, func(key, _ string) bool { return strings.HasPrefix(key, MarkPrefix) })
}
