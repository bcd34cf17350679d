package source

import (
	"cmp"
	"context"
	"errors"
	"net"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.com/fairlead/activities/fetch"
	"example.com/fairlead/internal/pkg/unplanned"
)

// blameContent returns err as an *unplanned.Error if the source was fetched, and no outage explains why it cannot be
// rendered. p is nil if the checkout has failed.
func (s *Sources) blameContent(ctx context.Context, p *pipelineOutput, c checkout, err error) error {
	_, ofNetwork := errors.AsType[*net.OpError](err)
	_, ofCluster := errors.AsType[*apierrors.StatusError](err)
	outage := ofNetwork || ofCluster || errors.Is(err, fetch.ErrTemporary) || ctx.Err() != nil

	if err == nil || p == nil || outage {
		return err
	}

	chart := cmp.Or(p.chart, &Package{})
	if p.spec.Source.Helm != nil && chart.Archive == nil {
		return err
	}

	// The hash leaves out the commit, because later ones may change only other add-ons.
	return &unplanned.Error{Hash: s.Hash([]byte(chart.content + err.Error())), Revision: cmp.Or(chart.revision, c.commit), Err: err}
}
