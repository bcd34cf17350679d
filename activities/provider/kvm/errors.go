package kvm

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/digitalocean/go-libvirt"

	"example.com/fairlead/activities/provider"
)

// hostFullPattern matches the errors of a host without memory or disk space, which
// libvirt passes on as text.
var hostFullPattern = regexp.MustCompile(`Cannot allocate memory|No space left on device|Not enough free space`)

// permanentCodes lists the codes of errors that only a change of settings fixes.
var permanentCodes = []libvirt.ErrorNumber{
	libvirt.ErrNoNetwork, libvirt.ErrNoStoragePool, libvirt.ErrConfigUnsupported, libvirt.ErrXMLError, libvirt.ErrInvalidArg,
}

// hostError is a problem with a host. Its reason field, such as "HostKeyChanged", is shown in the status of the
// ProviderHealth object.
type hostError struct {
	reason string
	err    error
}

func (e *hostError) Error() string { return e.reason + ": " + e.err.Error() }
func (e *hostError) Unwrap() error { return e.err }

// wrap adds the host's name to err. It also adds the error class, such as provider.ErrPermanent, unless err
// already has it. wrap returns nil if err is nil.
func (h *host) wrap(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errorClass(err)):
		return fmt.Errorf("host %s: %w", h.Name, err)
	}
	return fmt.Errorf("host %s: %w: %w", h.Name, err, errorClass(err))
}

// explainLock rewrites the error that libvirt returns when it times out waiting for a domain's job lock. The new
// error states the remedy. It has no libvirt error code, so session.retry does not repeat the call. Other errors
// are returned unchanged.
//
// The lock can be stuck permanently. If libvirtd dies just before launching QEMU, it restores the start job when
// it restarts. That job never ends, and it blocks resume and destroy.
func (d domain) explainLock(err error) error {
	if code(err) != libvirt.ErrOperationTimeout {
		return err
	}
	return fmt.Errorf("libvirt has locked the domain (%s); if it has no QEMU process, remove /run/libvirt/qemu/%s.xml on the host and restart libvirtd", err.Error(), d.Name)
}

func errorClass(err error) error {
	switch {
	case code(err) != libvirt.ErrOk && hostFullPattern.MatchString(err.Error()):
		return provider.ErrQuotaExceeded
	case slices.Contains(permanentCodes, code(err)):
		return provider.ErrPermanent
	}
	return provider.Class(err)
}

// code returns the libvirt error code, or ErrOk if err is not from libvirt.
func code(err error) libvirt.ErrorNumber {
	e, _ := errors.AsType[libvirt.Error](err)
	return libvirt.ErrorNumber(e.Code) // #nosec G115 -- a small enumeration
}

func ignore(err error, codes ...libvirt.ErrorNumber) error {
	if slices.Contains(codes, code(err)) {
		return nil
	}
	return err
}
