package gce

import (
	"cmp"
	"maps"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const maxPageSize = 500

// partialListsSince is the first version of the API whose aggregated lists always return a partial result.
const partialListsSince = "2026-09-01"

// filterTerm matches the supported filters: any number of (field = "value"), or
// a single field eq "regexp".
var filterTerm = regexp.MustCompile(`\(([\w.-]+) = "([^"]*)"\) ?|^(\w+) eq "([^"]*)"$`)

type listable interface {
	// field returns the value of a field, and false if filters cannot use it.
	field(name string) (string, bool)
}

type list[T any] struct {
	Items         T        `json:"items,omitempty"`
	NextPageToken string   `json:"nextPageToken,omitempty"`
	Unreachables  []string `json:"unreachables,omitempty"`
}

type scopedList struct {
	Instances []*instance  `json:"instances,omitempty"`
	Addresses []*address   `json:"addresses,omitempty"`
	Warning   *errorDetail `json:"warning,omitempty"`
}

func (e *Emulator) listInstances(r *request) any {
	if failure := e.refusePartialList(r); failure != nil {
		return failure
	}

	reachable := slices.DeleteFunc(sorted(e.instances), func(vm *instance) bool { return e.unreachable[path.Base(vm.Zone)] })
	vms, next, failure := paginate(r, reachable)
	if failure != nil {
		return failure
	}
	reply := list[map[string]scopedList]{NextPageToken: next, Items: map[string]scopedList{
		"zones/asia-east1-a": {Warning: &errorDetail{Code: "NO_RESULTS_ON_PAGE", Message: "There are no results for this scope on this page."}},
	}}
	for _, vm := range vms {
		scope := strings.TrimPrefix(vm.Zone, linkPrefix)
		reply.Items[scope] = scopedList{Instances: append(reply.Items[scope].Instances, vm)}
	}
	for zone, unreachable := range e.unreachable {
		if unreachable {
			reply.Unreachables = append(reply.Unreachables, "zones/"+zone)
			reply.Items["zones/"+zone] = scopedList{Warning: &errorDetail{Code: "UNREACHABLE", Message: "The zone is unavailable."}}
		}
	}
	return reply
}

func (e *Emulator) listAddresses(r *request) any {
	if failure := e.refusePartialList(r); failure != nil {
		return failure
	}

	addresses, next, failure := paginate(r, sorted(e.addresses))
	if failure != nil {
		return failure
	}
	reply := list[map[string]scopedList]{NextPageToken: next, Items: map[string]scopedList{}}
	for _, a := range addresses {
		scope := strings.TrimPrefix(a.Region, linkPrefix)
		reply.Items[scope] = scopedList{Addresses: append(reply.Items[scope].Addresses, a)}
	}
	return reply
}

// refusePartialList fails an aggregated list during any outage, unless the request accepts a partial result.
func (e *Emulator) refusePartialList(r *request) *apiError {
	outage := slices.Contains(slices.Collect(maps.Values(e.unreachable)), true)
	accepted := r.version >= partialListsSince || r.query.Get("returnPartialSuccess") == "true"

	if outage && !accepted {
		return reject(http.StatusServiceUnavailable, "backendError", "A zone is unavailable.")
	}

	return nil
}

func (e *Emulator) listOperations(r *request) any {
	inScope := slices.DeleteFunc(slices.Clone(e.operations), func(op *operation) bool { return cmp.Or(op.Zone, op.Region) != r.scope })
	operations, next, failure := paginate(r, inScope)
	if failure != nil {
		return failure
	}
	return list[[]*operation]{Items: operations, NextPageToken: next}
}

// paginate filters resources, which are sorted by self link, and returns one page.
func paginate[T listable](r *request, all []T) (page []T, next string, failure *apiError) {
	size, err := strconv.Atoi(cmp.Or(r.query.Get("maxResults"), "0"))
	if err != nil || size < 0 || size > maxPageSize {
		return nil, "", invalid("maxResults", r.query.Get("maxResults"), "Must be between 0 and 500.")
	}
	size = cmp.Or(size, maxPageSize)
	filter := r.query.Get("filter")
	supported := filterTerm.ReplaceAllString(filter, "") == ""
	for _, term := range filterTerm.FindAllStringSubmatch(filter, -1) {
		pattern, err := regexp.Compile("^(?:" + regexp.QuoteMeta(term[2]) + term[4] + ")$")
		if err != nil {
			return nil, "", invalid("filter", filter, err.Error())
		}
		all = slices.DeleteFunc(all, func(resource T) bool {
			value, known := resource.field(term[1] + term[3])
			supported = supported && known
			return !pattern.MatchString(value)
		})
	}
	if !supported {
		return nil, "", invalid("filter", filter, "Invalid list filter expression.")
	}
	all = slices.DeleteFunc(all, func(resource T) bool {
		link, _ := resource.field("selfLink")
		return link < r.query.Get("pageToken")
	})
	if len(all) <= size {
		return all, "", nil
	}
	next, _ = all[size].field("selfLink")
	return all[:size], next, nil
}

func (vm *instance) field(name string) (string, bool) {
	if label, ok := strings.CutPrefix(name, "labels."); ok {
		return vm.Labels[label], true
	}
	return vm.SelfLink, name == "selfLink"
}

func (a *address) field(name string) (string, bool) { return a.SelfLink, name == "selfLink" }

func (op *operation) field(name string) (string, bool) {
	if name == "targetLink" {
		return op.TargetLink, true
	}
	return op.SelfLink, name == "selfLink"
}

func sorted[T any](store map[string]T) []T {
	var all []T
	for _, link := range slices.Sorted(maps.Keys(store)) {
		all = append(all, store[link])
	}
	return all
}
