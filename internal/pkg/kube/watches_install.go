package kube

import (
	"cmp"
	"net/http"
	"path"
	"regexp"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// Install connects t to the cache and the client of the manager that o describes.
func (t *WatchTracker) Install(config *rest.Config, o *manager.Options) error {
	config = rest.CopyConfig(config)
	config.UserAgent = cmp.Or(config.UserAgent, rest.DefaultKubernetesUserAgent())
	transport, err := rest.TransportFor(config)

	o.Cache.HTTPClient = &http.Client{Transport: identifier{transport}, Timeout: config.Timeout}
	o.Cache.NewInformer = t.newInformer
	o.NewClient = func(config *rest.Config, options client.Options) (client.Client, error) {
		options.Cache.Reader = reader{options.Cache.Reader, t}

		return client.New(config, options)
	}

	return err
}

func (t *WatchTracker) newInformer(server toolscache.ListerWatcher, kind runtime.Object, resync time.Duration, indexers toolscache.Indexers) toolscache.SharedIndexInformer {
	s := &source{tracker: t, server: toolscache.ToListerWatcherWithContext(server)}
	s.informer = toolscache.NewSharedIndexInformer(&toolscache.ListWatch{ListWithContextFunc: s.list, WatchFuncWithContext: s.watch}, kind, resync, indexers)

	t.mu.Lock()
	defer t.mu.Unlock()

	t.sources = append(t.sources, s)

	return s.informer
}

// sourceKey holds the *source in the context of its requests.
type sourceKey struct{}

var namespacedPath = regexp.MustCompile(`/namespaces/([^/]+)/[^/]+$`)

// identifier reads a source's namespace from its requests, because controller-runtime does not pass it to NewInformer.
type identifier struct{ next http.RoundTripper }

func (i identifier) RoundTrip(r *http.Request) (*http.Response, error) {
	if s, ok := r.Context().Value(sourceKey{}).(*source); ok {
		s.tracker.mu.Lock()
		s.resource = path.Base(r.URL.Path)

		if match := namespacedPath.FindStringSubmatch(r.URL.Path); match != nil {
			s.namespace = match[1]
		}

		s.tracker.mu.Unlock()
	}

	return i.next.RoundTrip(r)
}
