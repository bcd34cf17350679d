package client

import (
	"slices"
	"strings"
)

// TriageAddons returns the add-ons with the given health, or all if it is "". Those that are down come first. It modifies all.
func TriageAddons(all []Addon, health string) []Addon {
	down := []string{"Missing", "Degraded"}
	slices.SortStableFunc(all, func(a, b Addon) int { return slices.Index(down, b.Health) - slices.Index(down, a.Health) })

	return slices.DeleteFunc(all, func(a Addon) bool { return health != "" && !strings.EqualFold(a.Health, health) })
}

// FailingPods returns the failing pods that an object owns, directly or not.
func (o ObjectHealth) FailingPods() (pods []ObjectHealth) {
	for _, child := range o.Owned {
		if child.Kind == "Pod" && child.Health == "Degraded" {
			pods = append(pods, child)
		}

		pods = append(pods, child.FailingPods()...)
	}

	return pods
}
