package backup

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	addons "example.com/fairlead/api/addons/v1alpha1"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/addons/storage"
)

// The values of --only that select something other than objects.
const (
	partCooldowns = "cooldowns"
	partTimeline  = "timeline"
	partUsage     = "usage"
)

// labelSetOwner names the add-on on each Secret of a stored render, plan or inventory.
const labelSetOwner = "sets.rendimiento.ai/addon"

var kindsByName = map[string]schema.GroupVersionKind{
	"pool": kindPool, "pools": kindPool, "proxypool": kindPool, "proxypools": kindPool, "proxy": kindProxy, "proxies": kindProxy,
	"addon": kindAddon, "addons": kindAddon, "radd": kindAddon, "gitsync": kindGitSync, "gitsyncs": kindGitSync,
	"secret": kindSecret, "secrets": kindSecret, "configmap": kindConfigMap, "configmaps": kindConfigMap,
}

func (f *file) selects(part string) bool { return f.only[id{name: part}] }

// reduce removes from the backup all that the selectors neither name nor need.
func (f *file) reduce(selectors []string) error {
	f.only = map[id]bool{}
	for _, selector := range selectors {
		if slices.Contains([]string{partCooldowns, partTimeline, partUsage}, selector) {
			f.only[id{name: selector}] = true
			continue
		}
		matches, err := f.match(selector)
		if err != nil {
			return fmt.Errorf("--only %q: %w", selector, err)
		}
		for _, o := range matches {
			f.only[idOf(o)] = true
		}
	}
	needed := f.withDependencies(f.only)
	f.Objects = slices.DeleteFunc(f.Objects, func(o *object) bool { return !needed[idOf(o)] })
	if !f.selects(partCooldowns) {
		f.Bans = nil
		f.Cooldowns = slices.DeleteFunc(f.Cooldowns, func(p proxyCooldowns) bool { return !needed[id{kindProxy, p.Namespace, p.Name}] })
	}
	if !f.selects(partTimeline) {
		f.Timeline = nil
	}
	if !f.selects(partUsage) {
		f.Usage = nil
	}
	return nil
}

// match returns the objects that KIND, KIND/NAME or KIND/NAMESPACE/NAME selects.
func (f *file) match(selector string) ([]*object, error) {
	word, name, named := strings.Cut(selector, "/")
	kind, ok := kindsByName[strings.ToLower(word)]
	if !ok {
		return nil, fmt.Errorf("use KIND[/NAMESPACE][/NAME] with the kind pool, proxy, addon, gitsync, secret or configmap, or use %s, %s or %s", partCooldowns, partTimeline, partUsage)
	}
	var matches []*object
	var all []string
	for _, o := range ofKind(f.Objects, kind) {
		full := path.Join(o.GetNamespace(), o.GetName())
		wanted := name == o.GetName() || name == full
		switch pool := poolOf(o); {
		case pool.name == "":
			all = append(all, full)
			if wanted || !named {
				matches = append(matches, o)
			}
		case wanted:
			return nil, fmt.Errorf("it is a member of a pool; select pool/%s/%s", pool.namespace, pool.name)
		}
	}
	switch {
	case len(matches) == 0:
		return nil, fmt.Errorf("the backup has no such %s; it has [%s]", kind.Kind, strings.Join(abridge(all, maxConflicts), ", "))
	case len(matches) > 1 && named:
		return nil, fmt.Errorf("%s and %s both match; use %s/NAMESPACE/%s", idOf(matches[0]), idOf(matches[1]), word, name)
	}
	return matches, nil
}

// withDependencies returns the named objects with a pool's members, a GitSync's Addons, an Addon's stored releases and
// their key, and the Secrets and ConfigMaps that any of these refer to.
func (f *file) withDependencies(named map[id]bool) map[id]bool {
	owners := slices.DeleteFunc(slices.Clone(f.Objects), func(o *object) bool {
		return !named[idOf(o)] && !named[poolOf(o)] && !named[gitSyncOf(o)]
	})
	needed := references(owners, f.SystemNamespace)
	for _, o := range owners {
		needed[idOf(o)] = true
	}
	for _, o := range ofKind(f.Objects, kindSecret) {
		labels := o.GetLabels()
		if needed[id{kind: kindAddon, name: labels[labelSetOwner]}] || needed[id{kind: kindAddon, name: labels[storage.LabelHistory]}] {
			needed[idOf(o)] = true
			needed[id{kindSecret, f.SystemNamespace, storage.KeySecret}] = true
		}
	}
	return needed
}

// poolOf returns the pool of a Proxy. The name is empty for any other object, and for a Proxy without a pool.
func poolOf(o *object) id {
	if o.GroupVersionKind() != kindProxy {
		return id{}
	}
	return id{kindPool, o.GetNamespace(), o.GetLabels()[crawl.LabelPool]}
}

// gitSyncOf returns the GitSync of an Addon, in the manner of poolOf.
func gitSyncOf(o *object) id {
	if o.GroupVersionKind() != kindAddon {
		return id{}
	}
	return id{kind: kindGitSync, name: o.GetLabels()[addons.LabelGitSync]}
}
