package ec2

import (
	"cmp"
	"fmt"
	"html"
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// statuses has the HTTP status of the error codes for which it is not 400.
var statuses = map[string]int{
	"AuthFailure": http.StatusUnauthorized, "UnauthorizedOperation": http.StatusForbidden, "DryRunOperation": http.StatusPreconditionFailed,
	"InsufficientInstanceCapacity": http.StatusInternalServerError, "InternalError": http.StatusInternalServerError,
	"RequestLimitExceeded": http.StatusServiceUnavailable, "Unavailable": http.StatusServiceUnavailable,
}

// earlyCodes refuse a launch before its client token is read.
var earlyCodes = []string{"AuthFailure", "UnauthorizedOperation", "RequestLimitExceeded", "InternalError", "Unavailable"}

// Fault changes the outcome of one request. The zero value changes nothing.
type Fault struct {
	// Code refuses the request with this error code.
	Code string `json:"code,omitempty"`
	// LoseReply carries out the request and then closes the connection.
	LoseReply bool `json:"loseReply,omitempty"`
	// Hide is how long a launched instance is not listed.
	Hide metav1.Duration `json:"hide,omitzero"`
	// Delay is added to the time for which an instance is pending or shutting down.
	Delay metav1.Duration `json:"delay,omitzero"`
	// Fail terminates a launched instance instead of starting it, with this code as its state reason.
	Fail string `json:"fail,omitempty"`
}

// Rule applies a fault to matching requests. Dry runs match only a fault that denies permission.
type Rule struct {
	// Action is empty for all actions.
	Action string `json:"action,omitempty"`
	// Zone, if set, matches only launches in that zone.
	Zone string `json:"zone,omitempty"`
	// Times limits how often the rule applies. Zero means no limit.
	Times int `json:"times,omitempty"`
	Fault
}

// Inject replaces the rules. The first that matches a request applies.
func (f *Front) Inject(rules ...Rule) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rules = rules
}

// SetFaults sets a function that chooses the fault of each request that no rule matches. It must not call the front.
func (f *Front) SetFaults(choose func(Call) Fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.faults = choose
}

// DryRun reports whether the call only tests a permission.
func (c Call) DryRun() bool { return c.Form.Get("DryRun") == "true" }

func (f *Front) fault(c Call) Fault {
	for i := range f.rules {
		if r := &f.rules[i]; f.matches(*r, c) {
			if r.Times > 0 {
				r.Times = cmp.Or(r.Times-1, -1)
			}
			return r.Fault
		}
	}
	if f.faults == nil {
		return Fault{}
	}
	return f.faults(c)
}

func (f *Front) matches(r Rule, c Call) bool {
	if r.Times < 0 || r.Action != "" && r.Action != c.Action || c.DryRun() && r.Code != "UnauthorizedOperation" {
		return false
	}
	return r.Zone == "" || c.Action == "RunInstances" && r.Zone == f.zoneOf(c)
}

func (f *Front) zoneOf(launch Call) string {
	subnets := f.forward(launch.with("DescribeSubnets", "SubnetId.1", launch.Form.Get("NetworkInterface.1.SubnetId")))
	return parse(subnets.body).at("subnetSet", "item", "availabilityZone").Text
}

func failure(code, message string) reply {
	const format = "<Response><Errors><Error><Code>%s</Code><Message>%s</Message></Error></Errors><RequestID>0</RequestID></Response>"
	return reply{cmp.Or(statuses[code], http.StatusBadRequest), fmt.Sprintf(format, html.EscapeString(code), html.EscapeString(message))}
}
