package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// labelSets marks the Secrets in the system namespace that store an add-on's renders and plans.
const labelSets = "sets.rendimiento.ai/addon"

// check verifies after a sync that the cluster and the status match the chart.
func (l *lifecycle) check(ctx context.Context, st addons.AddonStatus) error {
	if v := l.checkHistory(st.History); v != nil {
		return v
	}
	want := l.applied()
	if v := l.compare("status.objects", want, l.inventory(st.Objects), otherViolation, otherViolation); v != nil {
		return v
	}
	if err := l.checkObjects(ctx, append(want, l.hooks(false)...)); err != nil {
		return err
	}
	if err := l.checkContent(ctx); err != nil {
		return err
	}
	return l.checkJobs(false)
}

// checkHistory verifies that status.history lists each sync once, as succeeded.
func (l *lifecycle) checkHistory(history []addons.HistoryEntry) error {
	history = l.finishedSyncs(history)
	if len(history) != l.syncs {
		return violated(otherViolation, "status.history lists %d syncs, want %d: %v", len(history), l.syncs, history)
	}
	for i, h := range history {
		if h.Outcome != addons.OutcomeSucceeded {
			return violated(otherViolation, "sync %d in status.history: %s: %s", i+1, h.Outcome, h.Message)
		}
	}
	const drift = 1
	if len(history) > drift && !strings.HasPrefix(history[drift].Message, "healed: ") {
		return violated(otherViolation, "status.history does not record the drift correction: %s", history[drift].Message)
	}
	return nil
}

// applied returns the objects that a sync applies, as Kind/name.
func (l *lifecycle) applied() []string {
	all := append(l.retained(), "ConfigMap/settings", "Deployment/web", "Secret/login", "ServiceAccount/web", "Widget/main")
	if l.version == firstVersion {
		all = append(all, "ConfigMap/old")
	}
	return all
}

// retained returns the objects that an uninstall does not delete.
func (l *lifecycle) retained() []string {
	return []string{"CustomResourceDefinition/widgets." + group(l.name), "Namespace/" + l.name}
}

// shouldHaveRun reports whether a hook should have run by now.
func (l *lifecycle) shouldHaveRun(h hookSpec, uninstalled bool) bool {
	return strings.HasSuffix(h.event, "-install") || strings.HasSuffix(h.event, "-upgrade") && l.version == secondVersion || uninstalled
}

// hooks returns the hook Jobs that should exist, given their delete policies.
func (l *lifecycle) hooks(uninstalled bool) (all []string) {
	for _, h := range hookJobs {
		if h.retained && l.shouldHaveRun(h, uninstalled) {
			all = append(all, "Job/"+h.name)
		}
	}
	return all
}

func (l *lifecycle) inventory(refs []addons.ObjectRef) (all []string) {
	for _, r := range refs {
		all = append(all, r.Kind+"/"+r.Name)
	}
	return all
}

// checkUninstalled verifies the state of the cluster after an uninstall.
func (l *lifecycle) checkUninstalled(ctx context.Context) error {
	if err := l.checkObjects(ctx, append(l.retained(), l.hooks(true)...)); err != nil {
		return err
	}
	var sets corev1.SecretList
	if err := l.client.List(ctx, &sets, client.InNamespace(systemNamespace), client.MatchingLabels{labelSets: l.name}); err != nil {
		return err
	}
	if len(sets.Items) > 0 {
		return violated(leftBehind, "%d Secrets with stored renders and plans", len(sets.Items))
	}
	return l.checkJobs(true)
}

// checkJobs verifies that each hook that should have run succeeded exactly once, and that the other hooks created
// no Job. It also verifies that no single execution of a hook created two Jobs. A Job's hook-run annotation
// (j.run) identifies the execution.
func (l *lifecycle) checkJobs(uninstalled bool) error {
	created := l.cluster.jobsIn(l.name)
	for _, h := range hookJobs {
		want, most := 0, 0
		if l.shouldHaveRun(h, uninstalled) {
			want, most = 1, 1
			if h.failsOnce {
				most++
			}
		}
		jobs, runs, succeeded := created[h.name], map[string]bool{}, 0
		for _, j := range jobs {
			runs[j.run] = true
			if j.succeeded {
				succeeded++
			}
		}
		switch {
		case len(jobs) > most || succeeded > want || len(runs) < len(jobs):
			return violated(hookTwice, "hook %s (%s) created %d Jobs, want %d: %+v", h.name, h.event, len(jobs), most, jobs)
		case succeeded < want:
			return violated(otherViolation, "hook %s (%s) has not succeeded: %+v", h.name, h.event, jobs)
		}
	}
	return nil
}

// checkContent verifies the data of the Secret "login" and of the ConfigMap "settings". The test's drift step
// changes that ConfigMap's color, and the next sync must restore it.
func (l *lifecycle) checkContent(ctx context.Context) error {
	var settings corev1.ConfigMap
	var login corev1.Secret
	err := errors.Join(
		l.client.Get(ctx, client.ObjectKey{Namespace: l.name, Name: "settings"}, &settings),
		l.client.Get(ctx, client.ObjectKey{Namespace: l.name, Name: "login"}, &login),
	)
	if err != nil {
		return err
	}
	if settings.Data["color"] != "blue" || settings.Data["version"] != l.version {
		return violated(objectLost, "ConfigMap settings is %v", settings.Data)
	}
	if string(login.Data["password"]) != l.canary {
		return violated(objectLost, "Secret login does not match the values")
	}
	return nil
}

// checkObjects compares want with the objects in the add-on's namespace and the cluster-scoped objects that
// have its label.
func (l *lifecycle) checkObjects(ctx context.Context, want []string) error {
	got, err := l.listObjects(ctx)
	if err != nil {
		return err
	}
	if v := l.compare("the cluster", want, got, objectLost, leftBehind); v != nil {
		return v
	}
	return nil
}

// compare returns a violation unless the lists got and want have the same entries, without duplicates. `missing`
// is the kind of violation to report for an absent entry, and `extra` the kind for an unexpected one.
func (l *lifecycle) compare(where string, want, got []string, missing, extra verdict) error {
	lacks := slices.DeleteFunc(slices.Clone(want), func(o string) bool { return slices.Contains(got, o) })
	more := slices.DeleteFunc(slices.Clone(got), func(o string) bool { return slices.Contains(want, o) })
	switch {
	case len(lacks) > 0:
		return violated(missing, "%s lacks %v and has unexpected %v", where, lacks, more)
	case len(more) > 0:
		return violated(extra, "%s has unexpected %v", where, more)
	case len(got) != len(want):
		return violated(otherViolation, "%s has duplicates: %v", where, got)
	}
	return nil
}

// listObjects returns the add-on's live objects, as Kind/name.
func (l *lifecycle) listObjects(ctx context.Context) (all []string, err error) {
	lists, err := discovery.ServerPreferredResources(l.kinds)
	// Tolerate a failure to discover some API groups: a concurrent lifecycle (the test of another add-on) may have
	// just deleted its CRD.
	if err != nil && !discovery.IsGroupDiscoveryFailedError(err) {
		return nil, fmt.Errorf("discover API resources: %w", err)
	}
	for _, list := range lists {
		version, err := schema.ParseGroupVersion(list.GroupVersion)
		if err != nil {
			return nil, fmt.Errorf("discover API resources: %w", err)
		}
		if strings.HasSuffix(version.Group, strings.TrimPrefix(group(""), ".")) && version.Group != group(l.name) {
			continue // another lifecycle's CRD
		}
		for _, kind := range list.APIResources {
			names, err := l.listResource(ctx, version.WithResource(kind.Name), kind)
			if err != nil {
				return nil, err
			}
			all = append(all, names...)
		}
	}
	return all, nil
}

func (l *lifecycle) listResource(ctx context.Context, resource schema.GroupVersionResource, kind metav1.APIResource) (names []string, err error) {
	if !slices.Contains(kind.Verbs, "list") || kind.Kind == "Event" {
		return nil, nil
	}
	lister, options := l.objects.Resource(resource).Namespace(l.name), metav1.ListOptions{}
	if !kind.Namespaced {
		lister, options.LabelSelector = l.objects.Resource(resource), addons.LabelAddon+"="+l.name
	}
	list, err := lister.List(ctx, options)
	if err != nil && !apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("list %s: %w", resource.Resource, err)
	}
	if err == nil {
		for _, o := range list.Items {
			names = append(names, kind.Kind+"/"+o.Name)
		}
	}
	return names, nil
}
