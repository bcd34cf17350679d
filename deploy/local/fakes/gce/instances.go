package gce

import (
	"crypto/rand"
	"encoding/base64"
	"net/http"
	"regexp"
	"slices"

	"example.com/fairlead/deploy/local/fakes/guest"
)

var (
	namePattern        = regexp.MustCompile(`^[a-z]([-a-z0-9]{0,61}[a-z0-9])?$`)
	labelPattern       = regexp.MustCompile(`^[a-z][-_a-z0-9]{0,62}=[-_a-z0-9]{0,63}$`)
	machineTypePattern = regexp.MustCompile(`zones/([-a-z0-9]+)/machineTypes/[a-z][0-9][a-z]?-[-a-z0-9]+$`)
	networkPattern     = regexp.MustCompile(`^$|(^|/)global/networks/[-a-z0-9]+$`)
	subnetworkPattern  = regexp.MustCompile(`^$|(^|/)regions/[-a-z0-9]+/subnetworks/[-a-z0-9]+$`)
	imagePattern       = regexp.MustCompile(`(^|/)global/images/(family/)?[-a-z0-9]+$`)
)

type instance struct {
	Name        string            `json:"name"`
	MachineType string            `json:"machineType,omitempty"`
	Labels      map[string]string `json:"labels,omitempty"`
	Metadata    struct {
		Items []item `json:"items"`
	} `json:"metadata,omitzero"`
	Tags struct {
		Items []string `json:"items"`
	} `json:"tags,omitzero"`
	Disks []struct {
		Boot             bool `json:"boot"`
		AutoDelete       bool `json:"autoDelete"`
		InitializeParams struct {
			SourceImage string `json:"sourceImage"`
			DiskSizeGB  int64  `json:"diskSizeGb,string,omitempty"`
		} `json:"initializeParams"`
	} `json:"disks,omitempty"`
	NetworkInterfaces []networkInterface `json:"networkInterfaces,omitempty"`
	Scheduling        struct {
		ProvisioningModel         string `json:"provisioningModel,omitempty"`
		InstanceTerminationAction string `json:"instanceTerminationAction,omitempty"`
		OnHostMaintenance         string `json:"onHostMaintenance,omitempty"`
		AutomaticRestart          bool   `json:"automaticRestart"`
	} `json:"scheduling,omitzero"`
	ServiceAccounts []struct {
		Email  string   `json:"email"`
		Scopes []string `json:"scopes,omitempty"`
	} `json:"serviceAccounts,omitempty"`
	ShieldedInstanceConfig struct {
		EnableSecureBoot          bool `json:"enableSecureBoot"`
		EnableVtpm                bool `json:"enableVtpm"`
		EnableIntegrityMonitoring bool `json:"enableIntegrityMonitoring"`
	} `json:"shieldedInstanceConfig,omitzero"`

	// Output only.
	SelfLink          string `json:"selfLink"`
	Zone              string `json:"zone"`
	Status            string `json:"status"`
	CreationTimestamp string `json:"creationTimestamp"`
	LabelFingerprint  string `json:"labelFingerprint"`

	guest  *guest.Proxy
	static *address
}

type item struct {
	Key   string `json:"key"`
	Value string `json:"value"`
}

type networkInterface struct {
	Network           string         `json:"network,omitempty"`
	Subnetwork        string         `json:"subnetwork,omitempty"`
	NetworkIP         string         `json:"networkIP,omitempty"`
	StackType         string         `json:"stackType,omitempty"`
	AccessConfigs     []accessConfig `json:"accessConfigs,omitempty"`
	IPv6AccessConfigs []accessConfig `json:"ipv6AccessConfigs,omitempty"`
}

type accessConfig struct {
	Name        string `json:"name"`
	Type        string `json:"type"`
	NatIP       string `json:"natIP,omitempty"`
	NetworkTier string `json:"networkTier,omitempty"`
}

func (e *Emulator) insertInstance(r *request) any {
	var vm instance
	if failure := r.decode(&vm); failure != nil {
		return failure
	}
	if failure := vm.validate(r.Location); failure != nil {
		return failure
	}
	vm.SelfLink, vm.Zone, vm.Status = r.link("instances"), r.scope, "STAGING"
	vm.CreationTimestamp, vm.LabelFingerprint = timestamp(), fingerprint()
	if e.instances[vm.SelfLink] != nil {
		return reject(http.StatusConflict, "alreadyExists", describe(vm.SelfLink, "already exists"))
	}
	return e.startOperation(r, vm.SelfLink, insertion(e.instances, vm.SelfLink, &vm, func() *errorDetail { return e.boot(&vm) }))
}

func (vm *instance) validate(zone string) *apiError {
	if len(vm.Disks) != 1 || !vm.Disks[0].Boot || !vm.Disks[0].AutoDelete || len(vm.NetworkInterfaces) != 1 {
		return invalid("resource", vm.Name, "Exactly one auto-deleted boot disk and one network interface are supported.")
	}
	if !slices.Contains(machineTypePattern.FindStringSubmatch(vm.MachineType), zone) {
		return invalid("resource.machineType", vm.MachineType, "The machine type does not exist in this zone.")
	}
	type rule struct {
		field, value string
		pattern      *regexp.Regexp
	}
	rules := []rule{
		{"name", vm.Name, namePattern},
		{"disks[0].initializeParams.sourceImage", vm.Disks[0].InitializeParams.SourceImage, imagePattern},
		{"networkInterfaces[0].network", vm.NetworkInterfaces[0].Network, networkPattern},
		{"networkInterfaces[0].subnetwork", vm.NetworkInterfaces[0].Subnetwork, subnetworkPattern},
	}
	for _, tag := range vm.Tags.Items {
		rules = append(rules, rule{"tags.items", tag, namePattern})
	}
	for _, r := range rules {
		if !r.pattern.MatchString(r.value) {
			return invalid("resource."+r.field, r.value, "Must match "+r.pattern.String())
		}
	}
	return validateLabels(vm.Labels)
}

func validateLabels(labels map[string]string) *apiError {
	for key, value := range labels {
		if !labelPattern.MatchString(key + "=" + value) {
			return invalid("resource.labels", key+"="+value, "The label violates format constraints.")
		}
	}
	return nil
}

func (e *Emulator) getInstance(r *request) any {
	if vm := e.instances[r.link("instances")]; vm != nil {
		return vm
	}
	return notFound(r.link("instances"))
}

func (e *Emulator) deleteInstance(r *request) any {
	link := r.link("instances")
	vm := e.instances[link]
	if vm == nil {
		return notFound(link)
	}
	if vm.Status == "STAGING" {
		return reject(http.StatusBadRequest, "resourceNotReady", describe(link, "is not ready"))
	}
	return e.startOperation(r, link, effect{
		begin: func() *errorDetail {
			vm.powerOff()
			vm.Status = "STOPPING"
			return nil
		},
		finish: func() *errorDetail {
			if e.instances[link] != vm {
				return notFoundDetail(link)
			}
			if vm.static != nil {
				vm.static.Status, vm.static.Users = "RESERVED", nil
			}
			delete(e.instances, link)
			return nil
		},
	})
}

func (e *Emulator) stopInstance(r *request) any {
	vm := e.instances[r.link("instances")]
	if vm == nil {
		return notFound(r.link("instances"))
	}
	return e.startOperation(r, vm.SelfLink, effect{finish: func() *errorDetail {
		vm.powerOff()
		vm.Status = "TERMINATED"
		return nil
	}})
}

func (e *Emulator) setLabels(r *request) any {
	var body struct {
		Labels           map[string]string `json:"labels"`
		LabelFingerprint string            `json:"labelFingerprint"`
	}
	if failure := r.decode(&body); failure != nil {
		return failure
	}
	if failure := validateLabels(body.Labels); failure != nil {
		return failure
	}
	vm := e.instances[r.link("instances")]
	if vm == nil {
		return notFound(r.link("instances"))
	}
	if body.LabelFingerprint != vm.LabelFingerprint {
		return reject(http.StatusPreconditionFailed, "conditionNotMet", "The labels have changed.")
	}
	return e.startOperation(r, vm.SelfLink, effect{finish: func() *errorDetail {
		vm.Labels, vm.LabelFingerprint = body.Labels, fingerprint()
		return nil
	}})
}

func (vm *instance) metadata() map[string]string {
	values := map[string]string{}
	for _, item := range vm.Metadata.Items {
		values[item.Key] = item.Value
	}
	return values
}

func fingerprint() string { return base64.StdEncoding.EncodeToString([]byte(rand.Text()[:8])) }
