//go:build soak && node

package install

import (
	"testing"
	"time"
)

// The cluster has one node, so the drain evicts the proxies as well as every component.
func TestSoakNodeCrawlersOutlastADrain(t *testing.T) {
	r := newRelease(t)
	r.helm("install")
	r.createPool("first")

	token := r.token("crawler")
	r.crawlThroughPool(token)

	node := r.kubectl("get", "nodes", "--output=jsonpath={.items[0].metadata.name}")

	crawlThroughOutage(t, listenOnNode(t, 0), r.apiURL(), "http://"+r.vars["GATEWAY"]+":8091", token, func() {
		defer r.kubectl("uncordon", node)

		r.kubectl("drain", node, "--force", "--delete-emptydir-data", "--ignore-daemonsets", "--timeout=2m")
		time.Sleep(time.Minute)
	})
}
