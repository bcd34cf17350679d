package main

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
)

const (
	kubeNamespace = "chaos"
	// loadProxies is the number of proxies that the crawlers lease.
	loadProxies = 48
	// probeProxy is leased only to detect that an API replica is serving.
	probeProxy = "probe"

	attrPool   = "pool"
	attrRegion = "region"
	// attrOnly is set to the proxy's name, to select a single proxy.
	attrOnly = "only"
	poolLoad = "load"
)

var (
	regions = []string{"eu", "us", "asia"}
	targets = []string{"a.example", "b.example", "c.example", "d.example", "e.example", "f.example", "g.example", "h.example"}
)

func loadProxy(i int) string { return fmt.Sprintf("load-%02d", i) }

func recordedProxy(era, i int) string { return fmt.Sprintf("recorded-%02d-%d", era, i) }

// loadCapacity returns the maxLeases of the ith load proxy.
func loadCapacity(i int) int { return 1 + i%2 }

// capacities returns the maxLeases of each load proxy, by name.
func capacities() map[string]int {
	all := map[string]int{}
	for i := range loadProxies {
		all[loadProxy(i)] = loadCapacity(i)
	}
	return all
}

// createFleet creates the proxies. All of them are External, and nothing probes them, so createFleet marks them
// Ready itself.
//
// The run is divided into eras, and a new era starts after every eraFaults injected faults. Each era has its own
// "recorded" proxies, whose lease operations are recorded and checked for linearizability.
func createFleet(ctx context.Context, config *rest.Config, eras int, gatewayPorts []int) error {
	scheme, err := kube.Scheme()
	if err != nil {
		return err
	}
	c, err := client.New(config, client.Options{Scheme: scheme})
	if err != nil {
		return fmt.Errorf("create the Kubernetes client: %w", err)
	}
	if err := c.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: kubeNamespace}}); err != nil {
		return fmt.Errorf("create the namespace: %w", err)
	}
	fleet := []*crawl.Proxy{newProxy(probeProxy, 100_000, nil)}
	for i := range loadProxies {
		fleet = append(fleet, newProxy(loadProxy(i), loadCapacity(i), map[string]string{attrPool: poolLoad, attrRegion: regions[i/2%len(regions)]}))
	}
	for era := range eras {
		for i := range eraProxies {
			fleet = append(fleet, newProxy(recordedProxy(era, i), 1, nil))
		}
	}
	for i, p := range fleet {
		p.Spec.Endpoint.Port = int32(3000 + i) // #nosec G115 -- a small number
	}
	for i, port := range gatewayPorts {
		p := newProxy(gatewayProxy(i), gatewayCapacity, map[string]string{attrPool: poolGateway})
		p.Spec.Endpoint = &crawl.Endpoint{Host: "127.0.0.1", Port: int32(port)} // #nosec G115 -- a port
		fleet = append(fleet, p)
	}
	for _, p := range fleet {
		if err := createProxy(ctx, c, p); err != nil {
			return fmt.Errorf("create Proxy %s: %w", p.Name, err)
		}
	}
	return nil
}

func newProxy(name string, capacity int, attributes map[string]string) *crawl.Proxy {
	all := map[string]string{attrOnly: name}
	for k, v := range attributes {
		all[k] = v
	}
	return &crawl.Proxy{
		ObjectMeta: metav1.ObjectMeta{Namespace: kubeNamespace, Name: name},
		Spec: crawl.ProxySpec{
			Mode: crawl.ModeExternal, Endpoint: &crawl.Endpoint{Host: "192.0.2.1"},
			Attributes: all, MaxLeases: int32(capacity), // #nosec G115 -- a small constant
		},
	}
}

func createProxy(ctx context.Context, c client.Client, p *crawl.Proxy) error {
	if err := c.Create(ctx, p); err != nil {
		return err
	}
	p.Status = crawl.ProxyStatus{
		Phase: crawl.PhaseReady, Sequence: 1, ObservedGeneration: p.Generation,
		IP: p.Spec.Endpoint.Host, Port: p.Spec.Endpoint.Port, LatencyMillis: 5,
	}
	for _, kind := range []string{crawl.ConditionProvisioned, crawl.ConditionHealthy, crawl.ConditionReady} {
		p.Status.Conditions = append(p.Status.Conditions, metav1.Condition{
			Type: kind, Status: metav1.ConditionTrue, Reason: "Seeded", LastTransitionTime: metav1.Now(),
		})
	}
	return c.Status().Update(ctx, p)
}
