package gcp

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"cloud.google.com/go/compute/apiv1/computepb"
	"google.golang.org/api/googleapi"

	"example.com/fairlead/activities/provider"
)

// Compute Engine's error codes, grouped by meaning. A rejected HTTP request has a camel-case code, and a failed
// asynchronous operation has an upper-case one.
var (
	notFoundCodes  = []string{"notFound", "RESOURCE_NOT_FOUND"}
	existsCodes    = []string{"alreadyExists", "RESOURCE_ALREADY_EXISTS", "ALREADY_EXISTS"}
	notReadyCodes  = []string{"resourceNotReady", "RESOURCE_NOT_READY", "resourceInUseByAnotherResource", "RESOURCE_IN_USE_BY_ANOTHER_RESOURCE"}
	rateLimitCodes = []string{"rateLimitExceeded", "userRateLimitExceeded", "RATE_LIMIT_EXCEEDED", "RESOURCE_OPERATION_RATE_EXCEEDED"}
	stockoutCodes  = []string{"ZONE_RESOURCE_POOL_EXHAUSTED", "ZONE_RESOURCE_POOL_EXHAUSTED_WITH_DETAILS", "RESOURCE_POOL_EXHAUSTED"}
	quotaCodes     = []string{"quotaExceeded", "QUOTA_EXCEEDED", "IP_SPACE_EXHAUSTED", "IP_SPACE_EXHAUSTED_WITH_DETAILS"}

	unknownLocation = regexp.MustCompile(`Unknown (zone|region)`)
)

// apiError is a rejected request or a failed operation.
type apiError struct {
	status        int
	code, message string
}

func (e apiError) Error() string {
	return fmt.Sprintf("%s (%s)", strings.TrimSuffix(e.message, "."), cmp.Or(e.code, fmt.Sprint("HTTP ", e.status)))
}

// asAPIError returns the zero value if err is not a reply from the API.
func asAPIError(err error) apiError {
	if reply, ok := errors.AsType[*googleapi.Error](err); ok {
		e := apiError{status: reply.Code, message: cmp.Or(reply.Message, http.StatusText(reply.Code))}
		if len(reply.Errors) > 0 {
			e.code = reply.Errors[0].Reason
		}
		return e
	}
	e, _ := errors.AsType[apiError](err)
	return e
}

func operationError(op *computepb.Operation) error {
	details := op.GetError().GetErrors()
	if len(details) == 0 {
		return nil
	}
	return apiError{int(op.GetHttpErrorStatusCode()), details[0].GetCode(), details[0].GetMessage()}
}

func hasCode(err error, codes []string) bool { return slices.Contains(codes, asAPIError(err).code) }

// absent reports whether err proves that a resource does not exist. A bare 404
// does not: it may come from a wrong endpoint.
func absent(err error) bool {
	e := asAPIError(err)
	return hasCode(err, notFoundCodes) || e.status == http.StatusBadRequest && unknownLocation.MatchString(e.message)
}

func ignoreAbsent(err error) error {
	if absent(err) {
		return nil
	}
	return err
}

// classify prefixes err with the location, and wraps provider.ErrQuotaExceeded or provider.ErrPermanent if one of
// them applies. It returns nil if err is nil.
func classify(location string, err error) error {
	if err == nil {
		return nil
	}
	e := asAPIError(err)
	if _, ok := errors.AsType[*googleapi.Error](err); ok {
		err = e // The library's text is a multi-line dump of the reply.
	}
	switch {
	case hasCode(err, stockoutCodes), hasCode(err, quotaCodes):
		return fmt.Errorf("%s: %w: %w", location, err, provider.ErrQuotaExceeded)
	case hasCode(err, rateLimitCodes), hasCode(err, notReadyCodes), e.code == "":
	case e.code == "UNSUPPORTED_OPERATION": // Transient: a Spot VM was preempted during its creation.
	case slices.Contains([]int{http.StatusBadRequest, http.StatusForbidden, http.StatusNotFound, http.StatusPreconditionFailed}, e.status):
		return fmt.Errorf("%s: %w: %w", location, err, provider.ErrPermanent)
	}
	return fmt.Errorf("%s: %w", location, err)
}
