package v1alpha1

// RequiresHash reports whether only a request that names its hash can approve the pending plan. It is false once the plan
// is approved, so that any request can retry its sync.
func (a *Addon) RequiresHash() bool {
	s := &a.Status
	p := s.Plan

	if p == nil || p.Hash == "" || p.Hash == a.Spec.Approve {
		return false
	}

	begun := s.Sync != nil && s.Sync.PlanHash == p.Hash
	if p.Approval != "" {
		return p.Approval == ApprovalHash && (!begun || s.Sync.Who == "")
	}

	// A status of 0.12.0 lacks the field, and its CRD drops it. Every risk then counts.
	rejected := s.Hold != nil && s.Hold.Cause == HoldRejected

	return !begun && (p.Risk != "" || p.Replace > 0 || s.Rollback != nil || rejected)
}

// WithoutWaivers returns a copy of s in which strict and literal are unset where they are false. A written false only
// waives an approval, so it must not change a hash that identifies what is rendered.
func (s *AddonSpec) WithoutWaivers() *AddonSpec {
	out := s.DeepCopy()

	if out.Substitute != nil && isFalse(out.Substitute.Strict) {
		out.Substitute.Strict = nil
	}

	for i, from := range out.ValuesFrom {
		if isFalse(from.Literal) {
			out.ValuesFrom[i].Literal = nil
		}
	}

	return out
}

func isFalse(setting *bool) bool { return setting != nil && !*setting }
