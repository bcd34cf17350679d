// Package providertest is the contract test suite that every provider.Provider
// must pass against its backend.
package providertest

import (
	"testing"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// The clusters that share the backend of a Harness.
const (
	Cluster      = "11111111-1111-4111-8111-111111111111"
	OtherCluster = "22222222-2222-4222-8222-222222222222"
)

// Harness gives the tests access to a new, empty backend, and has hooks that simulate faults. If the backend
// cannot simulate a fault, the matching HasNo field gives the reason.
type Harness struct {
	// New returns a provider for the cluster. All providers of one Harness share the backend, so a second one
	// for the same cluster simulates a restart.
	New func(clusterID string) provider.Provider
	// Place is the location, such as a zone or host, where instances are created.
	Place string
	// Spec is the spec of every request, for providers that have required fields.
	Spec crawl.ProxySpec
	// Serves, if set, reports whether an instance is running, regardless of its owner.
	Serves func(provider.Instance) bool
	// Settle, if set, makes a created instance run, for test backends that do not start instances themselves.
	Settle func(t *testing.T, id provider.ID)
	// Stop stops an instance without using the provider.
	Stop func(t *testing.T, id provider.ID)
	// Halt stops an instance as a host reboot would. Providers created afterwards see the rebooted host. If
	// Halt is nil, HasNoHalt must give the reason.
	Halt      func(t *testing.T, id provider.ID)
	HasNoHalt string
	// Foreign creates an unrelated resource under the instance's name. The returned function reports whether
	// that resource is unchanged.
	Foreign func(t *testing.T, id provider.ID) (unchanged func() bool)
	// Silence makes the instance's target (such as its host) unreachable for List, until restore is called. It
	// returns the name of that target, which List must report in Listing.Incomplete. If Silence is nil,
	// HasNoSilence must give the reason.
	Silence      func(t *testing.T, id provider.ID) (target string, restore func())
	HasNoSilence string
	// Kill runs a provider call (Create or Delete) for req, and stops it after the given number of steps, as if
	// the caller had crashed. The harness defines what a step is, for example an interval of time. Kill reports
	// whether the call finished first; the tests increase steps from zero until it does.
	Kill func(t *testing.T, call Call, req provider.Request, steps int) (finished bool)
	// Left lists all instance resources on the backend, without using the provider.
	Left func() []string
}

// Run runs the contract tests, each with a new Harness.
func Run(t *testing.T, newHarness func(*testing.T) Harness) {
	for name, test := range map[string]func(*testing.T, Harness){
		"a created instance matches its request":           testCreate,
		"creating it again returns it, whatever its hash":  testCreateAgain,
		"a deleted name can be created again":              testRecreate,
		"a restarted program finds its instances":          testRestart,
		"concurrent creates of one name make one instance": testConcurrentCreates,
		"invalid names and places are errors":              testBadNames,

		"an unknown instance is not found":                     testGetUnknown,
		"a deleted instance is gone and may be deleted again":  testDelete,
		"a create that lands after the instance was not found": testLateCreate,
		"a create racing with a delete leaks nothing":          testCreateRacingDelete,

		"a disowned instance keeps running, unlisted":  testDisown,
		"an instance of another cluster is left alone": testForeign,
		"an unrelated resource is left alone":          testNotOurs,

		"lists show all instances of this cluster and no other": testList,
		"a list names the unresponsive targets":                 testIncompleteList,
		"a backend that works is ready":                         testCheck,

		"a stopped instance is reported, not started": testStopped,
		"a halted instance is started by create":      testHalted,

		"an interrupted create is completed by a retry": testInterruptedCreate,
		"an interrupted delete is completed by a retry": testInterruptedDelete,
		"a create after its deadline creates nothing":   testOverdueCreate,
		"a killed create is completed by a retry":       testKilledCreate,
		"a killed create can be deleted":                testKilledCreateDeleted,
		"a killed delete is completed by a retry":       testKilledDelete,
	} {
		t.Run(name, func(t *testing.T) { test(t, newHarness(t)) })
	}
}

// Request returns a request for the instance of a Proxy with this UID.
func (h Harness) Request(clusterID, uid string) provider.Request {
	return provider.Request{
		ID:          provider.ID{Place: h.Place, Name: provider.InstanceName(uid)},
		Owner:       provider.Owner{Namespace: "crawlers", Name: "proxy-of-" + uid, UID: uid, ClusterID: clusterID},
		Spec:        h.Spec,
		Incarnation: 1,
		Hash:        "v1:0123456789abcdef",
	}
}
