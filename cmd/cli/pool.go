package cli

import (
	"context"
	"fmt"
	"strings"

	"example.com/fairlead/api/client"
)

// ResolvePool finds the pool that an argument of the form [NAMESPACE/]NAME refers to.
func ResolvePool(ctx context.Context, api *client.Client, arg string) (namespace, name string, err error) {
	pools, err := api.Pools(ctx)
	if err != nil {
		return "", "", err
	}
	var namespaces []string
	for _, p := range pools {
		if arg == p.Name || arg == p.Namespace+"/"+p.Name {
			namespaces, name = append(namespaces, p.Namespace), p.Name
		}
	}
	switch len(namespaces) {
	case 0:
		return "", "", fmt.Errorf("pool %q not found; `fairlead pool ls` lists all pools", arg)
	case 1:
		return namespaces[0], name, nil
	}
	return "", "", fmt.Errorf("pool %q exists in namespaces %s; use NAMESPACE/NAME", arg, strings.Join(namespaces, ", "))
}
