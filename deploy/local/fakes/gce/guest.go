package gce

import (
	"cmp"
	"path"
	"regexp"
	"strings"

	"example.com/fairlead/deploy/local/fakes/guest"
)

var publicImages = regexp.MustCompile(`projects/(ubuntu-os-cloud|debian-cloud|cos-cloud)/global/images/(family/)?(ubuntu|debian|cos)-`)

// boot assigns the VM's addresses and starts its proxy.
func (e *Emulator) boot(vm *instance) *errorDetail {
	if image := vm.Disks[0].InitializeParams.SourceImage; !publicImages.MatchString(image) {
		return notFoundDetail(image)
	}
	nic := &vm.NetworkInterfaces[0]
	nic.NetworkIP = guest.Address()
	ip := nic.NetworkIP
	if len(nic.AccessConfigs) > 0 {
		external := &nic.AccessConfigs[0]
		if vm.static = e.reserved(external.NatIP, path.Base(vm.Zone)); external.NatIP != "" && vm.static == nil {
			return &errorDetail{Code: "INVALID_USAGE", Message: "The external IP address is in use or is not reserved in this region."}
		}
		external.NatIP = cmp.Or(external.NatIP, guest.Address())
		ip = external.NatIP
	}
	var err error
	if vm.guest, err = guest.Start(cmp.Or(vm.metadata()["user-data"], vm.metadata()["startup-script"]), ip, nic.NetworkIP); err != nil {
		return &errorDetail{Code: "INTERNAL_ERROR", Message: err.Error()}
	}
	if vm.static != nil {
		vm.static.Status, vm.static.Users = "IN_USE", []string{vm.SelfLink}
	}
	vm.Status = "RUNNING"
	return nil
}

func (vm *instance) powerOff() { vm.guest.Close() }

// reserved returns the static address with the given IP, if it is unused and in the zone's region. Otherwise it
// returns nil.
func (e *Emulator) reserved(ip, zone string) *address {
	for _, a := range e.addresses {
		if a.Address == ip && a.Status == "RESERVED" && strings.HasPrefix(zone, path.Base(a.Region)+"-") {
			return a
		}
	}
	return nil
}
