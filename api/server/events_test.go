package server_test

import (
	"context"

	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// events is a fake informer. Tests deliver events by calling its handler.
type events struct {
	cache.Informer
	cluster client.Client
	handler toolscache.ResourceEventHandler
}

func (e *events) GetInformer(context.Context, client.Object, ...cache.InformerGetOption) (cache.Informer, error) {
	return e, nil
}

func (e *events) AddEventHandler(h toolscache.ResourceEventHandler) (toolscache.ResourceEventHandlerRegistration, error) {
	e.handler = h
	var list crawl.ProxyList
	if err := e.cluster.List(context.Background(), &list); err != nil {
		return nil, err
	}
	for i := range list.Items {
		h.OnAdd(&list.Items[i], true)
	}
	return syncedRegistration{}, nil
}

// syncedRegistration is a handler registration that has already synced.
type syncedRegistration struct{}

func (syncedRegistration) HasSynced() bool                          { return true }
func (syncedRegistration) HasSyncedChecker() toolscache.DoneChecker { return syncedRegistration{} }
func (syncedRegistration) Name() string                             { return "Proxies" }
func (syncedRegistration) Done() <-chan struct{} {
	done := make(chan struct{})
	close(done)
	return done
}
