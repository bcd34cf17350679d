package app

import (
	"fmt"
	"net/http"

	"github.com/spf13/pflag"

	"example.com/fairlead/activities/addon/cluster"
	"example.com/fairlead/activities/addon/source"
	"example.com/fairlead/api/server"
	"example.com/fairlead/internal/inspect"
)

const flagWorkerURL = "worker-url"

func (s *addonSettings) addWorkerFlag(f *pflag.FlagSet) {
	f.StringVar(&s.workerURL, flagWorkerURL, "", "`URL` of a worker's --metrics-address, which then reads the live objects of add-ons (default: impersonate the add-on service account)")
}

// apiInspector returns the API's access to the live objects of add-ons.
func (p *runner) apiInspector(sets *addonSets) server.Inspector {
	if address := p.addons.workerURL; address != "" {
		direct := &http.Client{Transport: &http.Transport{}} // HTTP_PROXY is meant for git hosts
		return &inspect.Remote{URL: address, Client: direct, Signer: sets.Signer}
	}
	c, err := cluster.Open(p.rest, p.addons.identity())
	if err != nil {
		p.log.Error("the API cannot show the live objects of add-ons", "error", err) // the API can still serve leases
		return nil
	}
	return p.inspector(c)
}

// serveInspector lets an API with --worker-url use this worker's access to the cluster.
func (p *runner) serveInspector(c *cluster.Cluster, sign func([]byte) string) error {
	if err := p.mgr.AddMetricsServerExtraHandler(inspect.Path, p.inspector(c).Handler(sign)); err != nil {
		return fmt.Errorf("serve the objects of add-ons: %w", err)
	}
	return nil
}

func (p *runner) inspector(c *cluster.Cluster) *inspect.Inspector {
	sets := &addonSets{client: p.live, namespace: p.addons.system}
	values := &source.Sources{Client: c.Client, Namespace: p.addons.system}
	return inspect.New(inspect.Options{Addons: p.mgr.GetClient(), Cluster: c.Client, Mapper: c.Mapper, OpenStore: sets.open, Values: values.Secrets})
}
