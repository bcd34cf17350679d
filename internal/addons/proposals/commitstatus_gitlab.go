package proposals

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

// ownRef names no branch. It takes the statuses of commits that have no pipeline, such as the older ones of a push.
const ownRef = "fairlead-statuses"

// pipelineRef returns the ref with which to post the first status of a commit to GitLab, at the URL `statuses`.
//
// GitLab creates a pipeline if none matches the commit and the ref, and takes a branch's highest ID for its latest pipeline.
// One for an older commit would thus hide the artifacts and the result of the real one. Omitting the ref does not help,
// because GitLab then chooses a branch that contains the commit.
func (h host) pipelineRef(ctx context.Context, statuses *url.URL, commit string) (ref string, retryAt time.Time, err error) {
	if commit == h.tip {
		return h.branch, retryAt, nil
	}

	// A former tip has a pipeline on the branch, and a merged commit on the branch that it came from.
	list := statuses.JoinPath("../../pipelines")

	for _, filter := range []string{"&ref=" + url.QueryEscape(h.branch), ""} {
		list.RawQuery = "per_page=1&sha=" + commit + filter

		code, reply, retryAt, err := h.repo.GetJSON(ctx, list)
		if err == nil && code >= http.StatusInternalServerError {
			err = errorOf(code, reply)
		}

		if err != nil {
			return "", retryAt, fmt.Errorf("GET %s: %w", list, err)
		}

		// A refusal counts as no pipeline. If it concerns the status too, posting that reports it.
		var pipelines []struct {
			Ref string `json:"ref"`
		}
		if json.Unmarshal(reply, &pipelines) == nil && len(pipelines) > 0 {
			return pipelines[0].Ref, retryAt, nil
		}
	}

	return ownRef, retryAt, nil
}
