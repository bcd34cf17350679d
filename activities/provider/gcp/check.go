package gcp

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"cloud.google.com/go/compute/apiv1/computepb"
	"golang.org/x/oauth2"
	"google.golang.org/api/iterator"

	"example.com/fairlead/activities/provider"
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
	case e.status == http.StatusUnauthorized || badCredentials(err):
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

// badCredentials reports whether err means that the credentials are missing or were rejected, as opposed to the
// token endpoint being unavailable. The oauth2 package has no error type for an unreachable endpoint, so that case
// is recognized by its message.
func badCredentials(err error) bool {
	if reply, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		return reply.Response.StatusCode < http.StatusInternalServerError
	}
	return errors.Is(err, errCredentials) && !strings.Contains(err.Error(), "cannot fetch token")
}
