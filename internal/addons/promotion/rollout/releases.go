package rollout

// This file has what differs for a followed cluster of 0.5.0 or 0.6.0. commits.go judges one of 0.4.0.

// WholeFormat is the Format of a rendered history whose newest record has each WholeField.
const WholeFormat = 2

// hasRevertRules is false for 0.5.0. There a revert does not withdraw a soak, and what this cluster has run counts for nothing.
func (d *evidence) hasRevertRules() bool { return d.theirs.HasRendered() }

// hasOverrideRules is false for 0.5.0. Its sources are the only evidence, so a value counts even if it may be overridden.
func (d *evidence) hasOverrideRules() bool { return d.theirs.HasRendered() }

// lacksWholeField reports whether an edit is of a whole text or list, which 0.6.0 did not record.
func (d *evidence) lacksWholeField(e edit) bool {
	return e.Kind == WholeField && d.history.Format < WholeFormat
}
