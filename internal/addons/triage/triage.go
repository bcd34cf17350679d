// Package triage selects what the CLI and the console show first of add-ons.
package triage

import (
	"slices"
	"strings"

	"example.com/fairlead/api/client"
)

// Addons returns the add-ons with the given health, or all if it is "". Those that are down come first. It modifies all.
func Addons(all []client.Addon, health string) []client.Addon {
	down := []string{"Missing", "Degraded"}
	slices.SortStableFunc(all, func(a, b client.Addon) int { return slices.Index(down, b.Health) - slices.Index(down, a.Health) })

	return slices.DeleteFunc(all, func(a client.Addon) bool { return health != "" && !strings.EqualFold(a.Health, health) })
}

// FailingPods returns the failing pods that an object owns, directly or not.
func FailingPods(o client.ObjectHealth) (pods []client.ObjectHealth) {
	if o.Owned == nil {
		return nil
	}

	for _, child := range *o.Owned {
		if child.Kind == "Pod" && child.Health == "Degraded" {
			pods = append(pods, child)
		}

		pods = append(pods, FailingPods(child)...)
	}

	return pods
}
