package main

import (
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

const (
	openAPIFile = "api/server/openapi.yaml"
	routesIntro = "# HTTP routes\n\n[openapi.yaml](../../" + openAPIFile + "), which the API serves at `/openapi.yaml`, has each route's parameters, fields and errors.\n" +
		"[HTTP API](../operations/api.md) shows the common requests.\n"
)

// routesPage lists the operations of the OpenAPI description, by path.
func routesPage(module fs.FS) (string, error) {
	text, err := fs.ReadFile(module, openAPIFile)
	if err != nil {
		return "", err
	}

	var api struct {
		Paths map[string]map[string]yaml.Node
	}
	if err := yaml.Unmarshal(text, &api); err != nil {
		return "", fmt.Errorf("%s: %w", openAPIFile, err)
	}

	page := routesIntro + table("Route", "Purpose")

	for _, path := range slices.Sorted(maps.Keys(api.Paths)) {
		for _, method := range []string{"get", "post", "put", "patch", "delete"} {
			node, ok := api.Paths[path][method]
			if !ok {
				continue
			}

			var operation struct{ Summary string }
			if err := node.Decode(&operation); err != nil {
				return "", fmt.Errorf("%s: %s %s: %w", openAPIFile, method, path, err)
			}

			page += row(code(strings.ToUpper(method)+" "+path), operation.Summary)
		}
	}

	return page, nil
}
