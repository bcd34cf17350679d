package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/temporal/outcome"
)

// blameContent returns err as an *outcome.UnplannedError if the source was fetched, and no outage explains why it cannot be
// rendered. p is nil if the checkout has failed, and definition is empty if any stage of the pipeline has.
func (s *Sources) blameContent(ctx context.Context, p *pipelineOutput, c checkout, definition string, err error) error {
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

	// A retry must get the same hash, but messages vary: a schema's violations come in random order. So the message
	// counts only if the inputs are not all known, and then without its order.
	inputs := fmt.Sprint(definition, p.values)
	if definition == "" {
		inputs = fmt.Sprint(slices.Sorted(strings.FieldsSeq(err.Error())))
	}

	// The hash leaves out the commit, because later ones may change only other add-ons.
	return &outcome.UnplannedError{Hash: s.Hash([]byte(chart.content + inputs)), Revision: cmp.Or(chart.revision, c.revision), Err: err}
}
