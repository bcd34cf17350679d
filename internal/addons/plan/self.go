package plan

import (
	"strings"

	"k8s.io/apimachinery/pkg/types"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// This file describes the objects that the running installation cannot work without, so that an add-on which contains
// Fairlead does not delete them.

// Installation is the running Fairlead. The zero value protects nothing.
type Installation struct {
	// Accounts are the ServiceAccounts that Fairlead acts as.
	Accounts []addons.ServiceAccountRef
	// Temporal is the Service that the Temporal address may name, or zero.
	Temporal types.NamespacedName
}

// NewInstallation returns the installation that acts as the given Kubernetes users. It ignores those that are not ServiceAccounts.
// namespace completes a Temporal address that has none.
func NewInstallation(namespace, temporalAddress string, users ...string) Installation {
	out := Installation{Temporal: serviceOf(temporalAddress, namespace)}

	for _, user := range users {
		if account, ok := strings.CutPrefix(user, "system:serviceaccount:"); ok {
			itsNamespace, name, _ := strings.Cut(account, ":")
			out.Accounts = append(out.Accounts, addons.ServiceAccountRef{Namespace: itsNamespace, Name: name})
		}
	}

	return out
}

// serviceOf parses the hosts NAME, NAME.NAMESPACE and NAME.NAMESPACE.svc, the last with any cluster domain.
func serviceOf(address, namespace string) types.NamespacedName {
	host, _, _ := strings.Cut(strings.TrimPrefix(address, "dns:///"), ":")

	switch labels := strings.Split(host, "."); {
	case len(labels) == 1:
		return types.NamespacedName{Namespace: namespace, Name: host}
	case len(labels) == 2, labels[2] == "svc":
		return types.NamespacedName{Namespace: labels[1], Name: labels[0]}
	}

	return types.NamespacedName{}
}
