package gcp

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"cloud.google.com/go/compute/apiv1/computepb"
	"golang.org/x/oauth2"
	"google.golang.org/api/iterator"

	"example.com/fairlead/activities/provider"
)

// The oauth2 package has no error types for an unreachable service, nor for the replies of Workload Identity Federation,
// so these match its messages.
var (
	tokenStatus      = regexp.MustCompile(`oauth2/google\S*: status code (\d{3})`)
	tokenUnreachable = regexp.MustCompile(`cannot fetch token|: invalid response (from|when)|unable to (generate access token|read body)`)
)

// Check tests access to the Compute Engine API by listing one instance. It returns a single status, named after
// the project.
func (b *backend) Check(ctx context.Context) []provider.TargetStatus {
	project := b.settings.Project
	_, err := b.instances.AggregatedList(ctx, &computepb.AggregatedListInstancesRequest{Project: project, MaxResults: new(uint32(1))}).Next()
	if err != nil && !errors.Is(err, iterator.Done) {
		if e := asAPIError(err); e.status != 0 {
			err = e
		}
		return []provider.TargetStatus{{Name: project, Reason: reason(err), Message: err.Error()}}
	}
	return []provider.TargetStatus{{Name: project, Ready: true, Reason: "Ready", Details: map[string]string{"endpoint": b.settings.endpoint()}}}
}

func reason(err error) string {
	e := asAPIError(err)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return "Timeout"
	case errors.Is(err, errCredentials):
		return tokenReason(err)
	case e.status == http.StatusUnauthorized:
		return "InvalidCredentials"
	case e.code == "accessNotConfigured":
		return "APIDisabled"
	case e.status == http.StatusTooManyRequests || hasCode(err, rateLimitCodes):
		return "RateLimited"
	case e.status == http.StatusForbidden:
		return "PermissionDenied"
	case absent(err):
		return "ProjectNotFound"
	}
	return "Unreachable"
}

// tokenReason returns the reason for a failure to obtain an access token.
func tokenReason(err error) string {
	message := err.Error()

	var status int
	if reply, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		status = reply.Response.StatusCode
	} else if match := tokenStatus.FindStringSubmatch(message); match != nil {
		status, _ = strconv.Atoi(match[1]) // it has three digits
	}

	switch {
	case status >= http.StatusInternalServerError, status == 0 && tokenUnreachable.MatchString(message):
		return "Unreachable"
	case status == http.StatusTooManyRequests:
		return "RateLimited"
	case strings.Contains(message, "SERVICE_DISABLED"):
		return "APIDisabled"
	case strings.Contains(message, "PERMISSION_DENIED"): // the identity is valid, but may not act as the service account
		return "PermissionDenied"
	}

	return "InvalidCredentials"
}
