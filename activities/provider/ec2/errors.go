package ec2

import (
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"example.com/fairlead/activities/provider"
)

const (
	codeThrottled     = "RequestLimitExceeded"
	codeDenied        = "UnauthorizedOperation"
	codeGroupNotFound = "InvalidGroup.NotFound"
)

var (
	// capacityCodes mean that the zone cannot supply the instance, and quotaCodes that the account may not have it.
	capacityCodes = []string{"InsufficientInstanceCapacity", "InsufficientFreeAddressesInSubnet", "SpotMaxPriceTooLow", "Unsupported", "VolumeTypeNotAvailableInZone"}
	quotaCodes    = []string{"InstanceLimitExceeded", "VcpuLimitExceeded", "MaxSpotInstanceCountExceeded", "VolumeLimitExceeded", "SecurityGroupLimitExceeded"}
	// accountCodes are fixed in the account or by setting the clock. That changes neither the Proxy nor the
	// providers file, so the request is retried.
	accountCodes = []string{"AuthFailure", "RequestExpired", "SignatureDoesNotMatch", "OptInRequired", "PendingVerification", "Blocked"}
	// retryCodes are the other client errors that a retry may overcome.
	retryCodes = []string{
		codeThrottled, codeDenied, codeGroupNotFound, "InvalidInstanceID.NotFound", "IncorrectInstanceState",
		"AuthFailure.ServiceLinkedRoleCreationNotPermitted",
	}

	deniedAction = regexp.MustCompile(`not authorized to perform: (\w+:\w+)`)
)

// apiError is an error response. It wraps its error class.
type apiError struct {
	action  string
	status  int
	Code    string `xml:"Errors>Error>Code"`
	Message string `xml:"Errors>Error>Message"`
}

func parseError(action string, status int, body []byte) error {
	e := &apiError{action: action, status: status}
	if xml.Unmarshal(body, e) != nil || e.Code == "" {
		return fmt.Errorf("%s: HTTP status %d", action, status)
	}
	// The encoded part is a kilobyte of ciphertext that differs each time.
	e.Message, _, _ = strings.Cut(e.Message, " Encoded authorization failure message")
	return e
}

func (e *apiError) Error() string {
	if e.Code == codeDenied {
		return fmt.Sprintf("missing permission %s: %s", e.permission(), e.Message)
	}
	return fmt.Sprintf("%s: %s: %s", e.action, e.Code, e.Message)
}

func (e *apiError) Unwrap() error {
	switch {
	case slices.Contains(capacityCodes, e.Code):
		return provider.ErrNoCapacity
	case slices.Contains(quotaCodes, e.Code):
		return provider.ErrQuotaExceeded
	case e.status != http.StatusBadRequest, slices.Contains(accountCodes, e.Code), slices.Contains(retryCodes, e.Code):
		return provider.ErrTransient
	}
	return provider.ErrPermanent
}

// permission returns the IAM action that was denied. A request can require several, such as ec2:CreateTags.
func (e *apiError) permission() string {
	if match := deniedAction.FindStringSubmatch(e.Message); match != nil {
		return match[1]
	}
	return "ec2:" + e.action
}

// asAPIError returns the error response in err, or an empty one.
func asAPIError(err error) *apiError {
	e, _ := errors.AsType[*apiError](err)
	return cmp.Or(e, &apiError{})
}

func hasCode(err error, codes ...string) bool { return slices.Contains(codes, asAPIError(err).Code) }

// ignore returns nil if err has one of the codes.
func ignore(err error, codes ...string) error {
	if hasCode(err, codes...) {
		return nil
	}
	return err
}
