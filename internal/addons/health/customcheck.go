package health

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

// This file, with customcheck_*.go, evaluates an Addon's spec.healthChecks, with the meaning of Flux's
// healthCheckExprs.

// CustomCheck is one compiled entry of spec.healthChecks. It is safe for concurrent use.
type CustomCheck struct {
	// name is the entry's path, such as healthChecks[0].
	name  string
	steps []step
	// err is set if the entry is invalid.
	err error
}

// step is an expression, and the health that it stands for if it is true.
type step struct {
	field  string
	status addons.HealthStatus
	*expression
}

// ValidateChecks returns an error that names each invalid entry.
func ValidateChecks(checks []addons.HealthCheck) error {
	var problems []error
	for i, c := range checks {
		problems = append(problems, compile(checks, i).err)
		if first := indexOf(checks, kindOf(c)); first < i {
			problems = append(problems, fmt.Errorf("healthChecks[%d] has the same group and kind as healthChecks[%d]; remove one", i, first))
		}
	}
	return errors.Join(problems...)
}

// UnmatchedChecks returns a warning that names the entries that apply to none of the objects, or "".
func UnmatchedChecks(checks []addons.HealthCheck, objects []manifest.Object) string {
	var warnings []string
	for i, c := range checks {
		if !slices.ContainsFunc(objects, func(o manifest.Object) bool { return match(checks, o.ID().GroupKind) == i }) {
			warnings = append(warnings, fmt.Sprintf("healthChecks[%d] (%s) matches no object", i, strings.TrimSpace(c.APIVersion+" "+c.Kind)))
		}
	}
	return strings.Join(warnings, "; ")
}

// HasCheck reports whether an entry applies to a kind.
func HasCheck(checks []addons.HealthCheck, kind schema.GroupKind) bool {
	return match(checks, kind) >= 0
}

// CheckFor compiles the entry that applies to a kind. It returns nil if there is none.
func CheckFor(checks []addons.HealthCheck, kind schema.GroupKind) *CustomCheck {
	if i := match(checks, kind); i >= 0 {
		return compile(checks, i)
	}
	return nil
}

// Evaluate returns the health of an object. It is Unknown if the entry is invalid or an expression fails. The
// message may quote the object, unless that is a Secret.
func (c *CustomCheck) Evaluate(ctx context.Context, live *unstructured.Unstructured) (status addons.HealthStatus, message string) {
	if c.err != nil {
		return addons.HealthUnknown, c.err.Error()
	}
	// Argo Rollouts writes the generation as a string. Any other value is left to the expressions, as in Flux.
	field, _, _ := unstructured.NestedFieldNoCopy(live.Object, "status", "observedGeneration")
	seen, notNumber := strconv.ParseInt(fmt.Sprint(field), 10, 64)
	if notNumber == nil && live.GetGeneration() != 0 && seen != live.GetGeneration() {
		return addons.HealthProgressing, "its controller has not observed the latest generation"
	}
	for _, s := range c.steps {
		holds, err := s.evaluate(ctx, live)
		switch {
		case err != nil:
			return addons.HealthUnknown, fmt.Sprintf("%s.%s cannot be evaluated: %v", c.name, s.field, err)
		case holds && s.status == addons.HealthHealthy:
			return s.status, ""
		case holds:
			return s.status, fmt.Sprintf("%s.%s is true", c.name, s.field)
		}
	}
	return addons.HealthProgressing, c.name + ".current is false"
}

// match returns the index of the entry for a kind, or -1. An entry that names the kind wins over one for its group.
func match(checks []addons.HealthCheck, kind schema.GroupKind) int {
	if i := indexOf(checks, kind); i >= 0 {
		return i
	}
	return indexOf(checks, schema.GroupKind{Group: kind.Group})
}

func indexOf(checks []addons.HealthCheck, kind schema.GroupKind) int {
	return slices.IndexFunc(checks, func(c addons.HealthCheck) bool { return kindOf(c) == kind })
}

// kindOf ignores the version, as Flux does.
func kindOf(c addons.HealthCheck) schema.GroupKind {
	return schema.FromAPIVersionAndKind(c.APIVersion, c.Kind).GroupKind()
}

func compile(checks []addons.HealthCheck, i int) *CustomCheck {
	from := checks[i]
	c := &CustomCheck{name: fmt.Sprintf("healthChecks[%d]", i)}
	// A group without a version would be read as a version of the core group.
	if from.APIVersion != "v1" && kindOf(from).Group == "" {
		c.err = fmt.Errorf("%s.apiVersion is %q: write a group and a version, such as cert-manager.io/v1", c.name, from.APIVersion)
		return c
	}
	for _, s := range []struct {
		field, text string
		status      addons.HealthStatus
	}{
		{"inProgress", from.InProgress, addons.HealthProgressing},
		{"failed", from.Failed, addons.HealthDegraded},
		{"current", from.Current, addons.HealthHealthy},
	} {
		if s.text == "" && s.status != addons.HealthHealthy {
			continue
		}
		e, err := parse(s.text)
		if err != nil {
			c.err = fmt.Errorf("%s.%s is not a valid CEL expression: %w", c.name, s.field, err)
			return c
		}
		c.steps = append(c.steps, step{s.field, s.status, e})
	}
	return c
}
