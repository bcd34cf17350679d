package ec2

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/deploy/local/fakes/guest"
)

const groupParameter = "NetworkInterface.1.SecurityGroupId.1"

// handle carries out a call. f.mu must be held.
func (f *Front) handle(c Call, fault Fault) reply {
	f.advance()
	if c.DryRun() {
		return failure("DryRunOperation", "Request would have succeeded, but DryRun flag is set.")
	}
	switch c.Action {
	case "RunInstances":
		return f.run(c, fault)
	case "DescribeInstances":
		return f.describe(c)
	case "TerminateInstances":
		return f.terminate(c, fault)
	case "DescribeSpotInstanceRequests":
		return f.describeSpotRequests(c)
	case "DeleteSecurityGroup":
		return f.deleteGroup(c)
	case "DescribeNetworkInterfaces", "AllocateAddress", "StartInstances":
		return failure("InvalidAction", "The front does not rewrite the addresses of this action.")
	}
	r := f.forward(c)
	if r.status == http.StatusOK {
		f.track(c, r)
	}
	return r
}

// track records the effect of an action that moto carried out.
func (f *Front) track(c Call, r reply) {
	i := f.find(cmp.Or(c.Form.Get("InstanceId.1"), c.Form.Get("ResourceId.1")))
	switch {
	case c.Action == "CreateSecurityGroup":
		f.groups[parse(r.body).at("groupId").Text] = c.Form.Get("GroupName")
	case i == nil:
	case c.Action == "StopInstances":
		i.guest.Close()
		i.State, i.due = Stopped, time.Time{}
	case c.Action == "DeleteTags":
		for _, key := range items(c.Form, "Tag.%d.Key") {
			delete(i.Tags, key)
		}
	}
}

// run launches an instance. A refusal, such as for lack of capacity, also binds the client token to its parameters.
func (f *Front) run(c Call, fault Fault) reply {
	f.advance()
	token := c.Form.Get("ClientToken")
	if at := slices.IndexFunc(f.instances, func(i *Instance) bool { return token != "" && i.Launch.Get("ClientToken") == token }); at >= 0 {
		return f.instances[at].replay(c)
	}
	if first, ok := f.refused[token]; ok && token != "" && !maps.EqualFunc(c.Form, first, slices.Equal) {
		return mismatch()
	}
	if fault.Code != "" {
		f.refused[token] = c.Form
		return failure(fault.Code, "This error was injected.")
	}
	if refusal := f.validate(c); refusal.status != 0 {
		return refusal
	}
	r := f.forward(c)
	if r.status != http.StatusOK {
		return r
	}
	item := parse(r.body).at("instancesSet", "item")
	i := &Instance{
		ID: item.at("instanceId").Text, Zone: item.at("placement", "availabilityZone").Text, State: Pending,
		PublicIP: guest.Address(), PrivateIP: guest.Address(), Tags: map[string]string{}, Launch: c.Form,
		origin: c, reservation: r.body, reason: fault.Fail,
		visible: time.Now().Add(fault.Hide.Duration), due: time.Now().Add(f.options.Boot + fault.Delay.Duration),
	}
	for _, tag := range item.at("tagSet").Children {
		i.Tags[tag.at("key").Text] = tag.at("value").Text
	}
	f.instances = append(f.instances, i)
	return i.replay(c)
}

// validate refuses the launches that moto wrongly accepts.
func (f *Front) validate(c Call) reply {
	userData, err := base64.StdEncoding.DecodeString(c.Form.Get("UserData"))
	group := c.Form.Get(groupParameter)
	switch {
	case err != nil || len(userData) > 16384:
		return failure("InvalidParameterValue", "User data is limited to 16384 bytes")
	case len(c.Form.Get("ClientToken")) > 64:
		return failure("InvalidParameterValue", "The client token is too long")
	case !strings.Contains(string(images), `"`+c.Form.Get("ImageId")+`"`):
		return failure("InvalidAMIID.NotFound", "The image id does not exist")
	case group != "" && f.groups[group] == "":
		return failure("InvalidGroup.NotFound", "The security group does not exist")
	case c.Form.Has("CreditSpecification.CpuCredits") && !strings.HasPrefix(c.Form.Get("InstanceType"), "t"):
		return failure("InstanceCreditSpecification.NotSupported", "The instance type does not support credits")
	}
	return reply{}
}

// replay answers a launch that has the instance's client token.
func (i *Instance) replay(c Call) reply {
	switch {
	case !maps.EqualFunc(c.Form, i.Launch, slices.Equal):
		return mismatch()
	case i.State == Terminated:
		return failure("IdempotentInstanceTerminated", "The client token you have provided is associated with a terminated instance. Please use a different client token.")
	}
	root := parse(i.reservation)
	i.overlay(root.at("instancesSet", "item"))
	return reply{http.StatusOK, root.render()}
}

func mismatch() reply {
	return failure("IdempotentParameterMismatch", "Arguments on this idempotent request are inconsistent with arguments used in previous request(s).")
}

func (f *Front) describe(c Call) reply {
	r := f.forward(f.emulateFilters(c))
	if r.status != http.StatusOK {
		return r
	}
	root, states := parse(r.body), filterValues(c.Form, "instance-state-name")
	reservations := root.at("reservationSet")
	reservations.Children = slices.DeleteFunc(reservations.Children, func(reservation *node) bool {
		item := reservation.at("instancesSet", "item")
		i := f.find(item.at("instanceId").Text)
		i.overlay(item)
		return i.visible.After(time.Now()) || states != nil && !slices.Contains(states, i.State)
	})
	return reply{http.StatusOK, root.render()}
}

// emulateFilters replaces two filters with one for the IDs of the same instances. moto lacks client-token, and its
// instance.group-id ignores the groups of the primary network interface.
func (f *Front) emulateFilters(c Call) Call {
	for filter, parameter := range map[string]string{"instance.group-id": groupParameter, "client-token": "ClientToken"} {
		at := slices.Index(items(c.Form, "Filter.%d.Name"), filter)
		if at < 0 {
			continue
		}
		prefix := fmt.Sprintf("Filter.%d.", at+1)
		value, ids := c.Form.Get(prefix+"Value.1"), []string{"i-0"}
		for _, i := range f.instances {
			if i.Launch.Get(parameter) == value {
				ids = append(ids, i.ID)
			}
		}
		c.Form.Set(prefix+"Name", "instance-id")
		for n, id := range ids {
			c.Form.Set(fmt.Sprintf("%sValue.%d", prefix, n+1), id)
		}
	}
	return c
}

// terminate leaves the instances running in moto until they have shut down.
func (f *Front) terminate(c Call, fault Fault) reply {
	for _, id := range items(c.Form, "InstanceId.%d") {
		i := f.find(id)
		if i == nil || i.visible.After(time.Now()) || i.origin.account != c.account {
			return failure("InvalidInstanceID.NotFound", "The instance ID '"+id+"' does not exist")
		}
		if i.State != ShuttingDown && i.State != Terminated {
			i.shutDown("Client.UserInitiatedShutdown", f.options.Shutdown+fault.Delay.Duration)
		}
	}
	return reply{http.StatusOK, "<TerminateInstancesResponse/>"}
}

// describeSpotRequests lists only interrupted requests, with the status that EC2 sets when it needs the capacity.
func (f *Front) describeSpotRequests(c Call) reply {
	const status = "instance-terminated-no-capacity"
	var requests strings.Builder
	codes := filterValues(c.Form, "status-code")
	for _, i := range f.instances {
		if i.interrupted && (codes == nil || slices.Contains(codes, status)) {
			fmt.Fprintf(&requests, "<item><state>closed</state><status><code>%s</code></status><instanceId>%s</instanceId></item>", status, i.ID)
		}
	}
	return reply{http.StatusOK, "<DescribeSpotInstanceRequestsResponse><spotInstanceRequestSet>" + requests.String() + "</spotInstanceRequestSet></DescribeSpotInstanceRequestsResponse>"}
}

func (f *Front) deleteGroup(c Call) reply {
	id := c.Form.Get("GroupId")
	if slices.ContainsFunc(f.instances, func(i *Instance) bool { return i.State != Terminated && i.Launch.Get(groupParameter) == id }) {
		return failure("DependencyViolation", "resource "+id+" has a dependent object")
	}
	r := f.forward(c)
	if r.status == http.StatusOK {
		delete(f.groups, id)
	}
	return r
}

// items returns the values of a numbered parameter, such as "InstanceId.%d".
func items(form url.Values, format string) (values []string) {
	for n := 1; form.Has(fmt.Sprintf(format, n)); n++ {
		values = append(values, form.Get(fmt.Sprintf(format, n)))
	}
	return values
}

func filterValues(form url.Values, name string) []string {
	at := slices.Index(items(form, "Filter.%d.Name"), name)
	return items(form, fmt.Sprintf("Filter.%d.Value.%%d", at+1))
}
