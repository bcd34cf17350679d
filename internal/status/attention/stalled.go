package attention

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"example.com/fairlead/temporal/runs"
)

// Resumed reports whether s is known to have no stalled workflow. An inactive finding for each of a pool's 20,000
// members would say the same at a higher cost.
func (o Observation) Resumed(s Subject) bool {
	_, observed := o.Findings[s]

	return observed && o.Listed[KindWorkflow] && !slices.ContainsFunc(o.Findings[s], func(f Finding) bool { return f.Type == WorkflowStalled })
}

// observeStalled adds the stalled workflows to their objects, which must have been observed.
func (o Objects) observeStalled(ctx context.Context, seen Observation) error {
	if o.Stalled.Name == "" {
		return nil
	}

	workflows, _, err := runs.ReadStalled(ctx, o.Live, o.Stalled)
	seen.Listed[KindWorkflow] = err == nil

	// An object's workflow and its operation can both be stalled.
	bySubject := map[Subject][]string{}
	perKind := map[string]int{}

	for _, id := range slices.Sorted(maps.Keys(workflows)) {
		s := objectOf(id)
		if _, exists := seen.Findings[s]; !exists {
			s = Subject{Kind: KindWorkflow, Name: id}
		}

		bySubject[s] = append(bySubject[s], id)
		perKind[runs.WorkflowKind(id)]++
	}

	for s, ids := range bySubject {
		first := workflows[ids[0]]
		f := Finding{
			Type: WorkflowStalled, Active: true, Since: first.Since, Operation: ids[0], Episode: fmt.Sprint(ids),
			Message: "workflow " + ids[0] + " cannot make progress: " + first.Cause,
			Retry:   "automatic, up to 10 minutes apart", Remedy: o.terminateRemedy(ids),
			// A sweep that keeps stalling has a new ID each time, and a stalled notification would cause further ones.
			Silent: s.Kind == KindWorkflow,
		}

		if perKind[runs.WorkflowKind(ids[0])] >= runs.MaxStalledPerKind {
			f.Remedy += fmt.Sprintf(". Only %d of this kind are listed; see docs/troubleshooting.md#stalled-workflows", runs.MaxStalledPerKind)
		}

		seen.Add(s, f)
	}

	return err
}

// objectOf returns the object that the ID of a workflow or an operation names, or the zero value.
func objectOf(id string) Subject {
	kind, rest, _ := strings.Cut(id, "/")
	first, rest, _ := strings.Cut(rest, "/")
	second, _, _ := strings.Cut(rest, "/")

	return map[string]Subject{
		"addon":   {Kind: KindAddon, Name: first},
		"gitsync": {Kind: KindGitSync, Name: first},
		"pool":    {Kind: KindPool, Namespace: first, Name: second},
		"proxy":   {Kind: KindProxy, Namespace: first, Name: second},
	}[kind]
}

func (o Objects) terminateRemedy(ids []string) string {
	var commands []string
	for _, id := range ids {
		commands = append(commands, "`temporal workflow terminate --workflow-id "+id+" "+o.TemporalFlags+"`")
	}

	return "run " + strings.Join(commands, " and ") + "; the work resumes by the next sweep"
}
