package app

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

const (
	crdCheckInterval = 2 * time.Second
	crdCheckTimeout  = 10 * time.Second
	oldCRDsMessage   = "the CRDs are more than one release old, so the worker waits; run: kubectl apply --server-side --force-conflicts -f deploy/crds"
)

// requiredStatusFields has, by OpenAPI schema, the newest status field of the previous release's CRDs for add-ons.
var requiredStatusFields = map[string]string{
	"ai.rendimiento.v1alpha1.Addon":   "releaseHealth",
	"ai.rendimiento.v1alpha1.GitSync": "pins",
}

// crdCheck keeps a worker from writing statuses to CRDs that would drop or reject their fields.
type crdCheck struct {
	config *rest.Config
	log    *slog.Logger
	tooOld atomic.Bool
}

// await returns when the CRDs are recent enough, or cannot be checked. It returns false if ctx ends first.
func (c *crdCheck) await(ctx context.Context) bool {
	err := wait.PollUntilContextCancel(ctx, crdCheckInterval, true, func(ctx context.Context) (bool, error) {
		tooOld, err := c.read(ctx)
		if err != nil {
			c.log.WarnContext(ctx, "cannot check whether the CRDs are up to date", "error", err)

			return !c.tooOld.Load(), nil
		}

		if known := c.tooOld.Swap(tooOld); tooOld && !known {
			c.log.ErrorContext(ctx, oldCRDsMessage)
		}

		return !tooOld, nil
	})

	return err == nil
}

// ready fails while the worker waits, so that a rolling upgrade retains the previous worker.
func (c *crdCheck) ready(*http.Request) error {
	if c.tooOld.Load() {
		return errors.New(oldCRDsMessage)
	}

	return nil
}

// warning returns the reason why await has not returned, or "".
func (c *crdCheck) warning() string {
	if c.tooOld.Load() {
		return oldCRDsMessage
	}

	return ""
}

// read uses the OpenAPI document, which any account may read, unlike the CRDs. A missing CRD does not count as old.
func (c *crdCheck) read(ctx context.Context) (tooOld bool, err error) {
	client, err := discovery.NewDiscoveryClientForConfig(c.config)
	if err != nil {
		return false, err
	}

	body, err := client.RESTClient().Get().AbsPath("/openapi/v3/apis", addons.GroupVersion.String()).Timeout(crdCheckTimeout).DoRaw(ctx)
	if err != nil {
		return false, fmt.Errorf("get the OpenAPI document of %s: %w", addons.GroupVersion, err)
	}

	type schema struct {
		Properties map[string]schema `json:"properties"`
	}

	var document struct {
		Components struct {
			Schemas map[string]schema `json:"schemas"`
		} `json:"components"`
	}

	if err := json.Unmarshal(body, &document); err != nil {
		return false, fmt.Errorf("decode the OpenAPI document of %s: %w", addons.GroupVersion, err)
	}

	for name, field := range requiredStatusFields {
		kind, installed := document.Components.Schemas[name]
		if _, found := kind.Properties["status"].Properties[field]; installed && !found {
			return true, nil
		}
	}

	return false, nil
}
