package importer

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/discovery/fake"
	"k8s.io/client-go/restmapper"
	clienttesting "k8s.io/client-go/testing"

	"example.com/fairlead/internal/addons/cluster"
)

// The cluster of `fairlead server` serves no Deployments.
func TestControllersAreOptionalInACluster(t *testing.T) {
	noAPIs := &fake.FakeDiscovery{Fake: &clienttesting.Fake{Resources: []*metav1.APIResourceList{{GroupVersion: "example.com/v1"}}}}

	im := &importer{live: newLive()}
	im.live.Cluster = &cluster.Cluster{Mapper: restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(noAPIs))}
	im.observeControllers(t.Context())

	if len(im.remarks) > 0 || !im.live.unserved["Deployment"] {
		t.Errorf("remarks = %q and unserved kinds = %v, want only that Deployment is unserved", im.remarks, im.live.unserved)
	}
}
