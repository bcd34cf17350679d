package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
)

// ChartVersions compares the running version of an add-on's chart with those in its repository.
type ChartVersions struct {
	Addon string `json:"addon"`
	Chart string `json:"chart"`
	// Running is empty if the chart is not installed.
	Running string `json:"running"`
	// Wanted is source.helm.version or source.oci.semver, and InRange is the newest version that it allows.
	Wanted  string `json:"wanted"`
	InRange string `json:"inRange"`
	// Latest is the newest version overall. It is a pre-release only if the add-on already uses pre-releases, or
	// the chart has nothing else.
	Latest string `json:"latest"`
	// Outdated is true if Latest is newer than Running.
	Outdated bool `json:"outdated"`
	// Error is why the repository could not be read. InRange and Latest are then empty.
	Error string `json:"error,omitempty"`
}

// AddonImages lists the container images in the objects and hooks that an add-on last applied.
type AddonImages struct {
	Addon  string  `json:"addon"`
	Images []Image `json:"images"`
	// Error is why the images could not be read.
	Error string `json:"error,omitempty"`
}

// Image is one use of a container image.
type Image struct {
	// Image has secrets masked.
	Image  string `json:"image"`
	Object Object `json:"object"`
	// Container is empty for the image field of a custom resource, and for an image volume.
	Container string `json:"container,omitempty"`
	Init      bool   `json:"init,omitempty"`
	Hook      bool   `json:"hook,omitempty"`
}

// ChartVersions queries the repository of each add-on that has source.helm or source.oci.semver. The result is sorted by add-on.
func (c *Client) ChartVersions(ctx context.Context) ([]ChartVersions, error) {
	var list struct {
		Charts []ChartVersions `json:"charts"`
	}
	if err := c.doInto(ctx, call{method: http.MethodGet, path: "/v1/chart-versions", timeout: objectsTimeout}, &list); err != nil {
		return nil, fmt.Errorf("check for newer charts: %w", err)
	}
	return list.Charts, nil
}

// Images returns the images of one add-on, or of all add-ons if the name is empty.
func (c *Client) Images(ctx context.Context, addon string) ([]AddonImages, error) {
	var list struct {
		Addons []AddonImages `json:"addons"`
	}
	path := "/v1/images"
	if addon != "" {
		path += "?addon=" + url.QueryEscape(addon)
	}
	if err := c.doInto(ctx, call{method: http.MethodGet, path: path, timeout: objectsTimeout}, &list); err != nil {
		return nil, fmt.Errorf("list the images: %w", err)
	}
	return list.Addons, nil
}
