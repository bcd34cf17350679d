// Package kubernetes runs proxies as Squid pods: one pod per instance, plus a
// Secret if the proxy requires a login.
package kubernetes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/squid"
)

// +kubebuilder:rbac:groups="",resources=pods,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;create;patch;delete

// Type is the type of this provider in the providers file.
const Type = "kubernetes"

const defaultImage = "docker.io/ubuntu/squid:6.6-24.04_beta"

// Settings is the "kubernetes" block of the providers file.
type Settings struct {
	// Namespace holds all pods. By default, a pod runs in its Proxy's namespace.
	Namespace string `json:"namespace,omitempty"`
	// Image is an image with Debian's Squid paths, unless the Proxy overrides it. The default is
	// docker.io/ubuntu/squid:6.6-24.04_beta; the tests use Debian's Squid 5.7.
	Image string `json:"image"`
	// Kubeconfig is the path of a kubeconfig file, to run pods in another cluster.
	Kubeconfig string `json:"kubeconfig,omitempty"`
	// Autopilot makes a new pod that sets no resources request 50m and 64Mi, with a 256Mi limit. By default, it is
	// true only on GKE Autopilot.
	Autopilot *bool `json:"autopilot,omitempty"`
}

// PodSettings holds the list-valued settings of the "kubernetes" block. They are not in Settings, because a slice
// field would make Settings and Options impossible to compare with ==.
type PodSettings struct {
	// ImagePullSecrets names Secrets in each pod's namespace.
	ImagePullSecrets []string `json:"imagePullSecrets,omitempty"`
	// DenyDestinations has the CIDRs that clients cannot reach, in addition to private, loopback, link-local and
	// metadata addresses.
	DenyDestinations []string `json:"denyDestinations,omitempty"`
	// AllowDestinations has the private addresses and CIDRs that clients may reach, unless `denyDestinations` has them.
	// It never opens a loopback, link-local or metadata address.
	AllowDestinations []string `json:"allowDestinations,omitempty"`
}

func (s *PodSettings) access() squid.Access {
	return squid.Access{DenyDestinations: s.DenyDestinations, AllowDestinations: s.AllowDestinations}
}

// Options configures a Provider.
type Options struct {
	Settings
	// Pods is optional.
	Pods *PodSettings
	// Name is the provider's name. It separates providers that share a namespace.
	Name string
	// ClusterID identifies the cluster that owns the instances.
	ClusterID string
}

// Provider runs instances as pods.
type Provider struct {
	name      string
	settings  Settings
	pods      *PodSettings
	clusterID string
	client    client.Client
	cluster   *cluster
}

var _ interface {
	provider.Provider
	provider.DirectCreator
	provider.FieldUser
	squid.Runner
} = (*Provider)(nil)

// Builder builds providers of this type. `own` is the client configuration for the cluster that holds the Proxy
// objects.
func Builder(own *rest.Config, clusterID string) provider.Builder {
	return func(name string, settings json.RawMessage) (provider.Provider, error) {
		var block struct {
			Settings
			PodSettings
		}
		if err := provider.DecodeSettings(settings, &block); err != nil {
			return nil, fmt.Errorf("settings %q: %w", Type, err)
		}
		o := Options{Settings: block.Settings, Pods: &block.PodSettings, Name: name, ClusterID: clusterID}
		if o.Kubeconfig != "" {
			foreign, err := openForeign(o.Kubeconfig)
			if err != nil {
				return nil, fmt.Errorf("kubernetes.kubeconfig: %w", err)
			}

			return newIn(foreign, o)
		}

		c, err := client.NewWithWatch(own, client.Options{Mapper: staticMapper()})
		if err != nil {
			return nil, fmt.Errorf("create a Kubernetes client: %w", err)
		}

		apis, err := discovery.NewDiscoveryClientForConfig(own)
		if err != nil {
			return nil, fmt.Errorf("create a discovery client: %w", err)
		}

		return newIn(&cluster{client: c, discovery: apis}, o)
	}
}

// newIn validates o and returns a Provider. It makes no requests.
func newIn(c *cluster, o Options) (*Provider, error) {
	o.Image = cmp.Or(o.Image, defaultImage)
	o.Pods = cmp.Or(o.Pods, &PodSettings{})
	if err := o.Pods.access().Validate(); err != nil {
		return nil, fmt.Errorf("kubernetes.%w", err)
	}
	if o.ClusterID == "" {
		return nil, errors.New("the cluster ID is required")
	}
	if problems := validation.IsDNS1123Label(o.Namespace); o.Namespace != "" && len(problems) > 0 {
		return nil, fmt.Errorf("kubernetes.namespace %q: %s", o.Namespace, strings.Join(problems, "; "))
	}
	return &Provider{
		name: provider.LabelValue(o.Name), settings: o.Settings, pods: o.Pods, clusterID: o.ClusterID, client: c.client,
		cluster: c,
	}, nil
}

// staticMapper avoids API discovery, which ignores contexts and would block every
// call while the API server hangs.
func staticMapper() meta.RESTMapper {
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Pod"), meta.RESTScopeNamespace)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Secret"), meta.RESTScopeNamespace)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Namespace"), meta.RESTScopeRoot)
	return mapper
}

// Access implements squid.Runner.
func (p *Provider) Access() squid.Access { return p.pods.access() }

// Prepare does nothing, because nodes pull the image.
func (p *Provider) Prepare(context.Context, provider.Request) error { return nil }

// CreatesDirectly implements provider.DirectCreator.
func (p *Provider) CreatesDirectly() {}
