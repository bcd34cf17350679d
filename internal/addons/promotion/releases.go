package promotion

// This file has what differs for a followed add-on whose histories were stored by 0.5.0 or 0.6.0. An upgrade retains those.

// WholeFormat is the Format of a rendered history whose newest record has each WholeField.
const WholeFormat = 2

// hasRevertRules is false without a rendered history. Then a revert does not withdraw a soak, and what this cluster has run counts for nothing.
func (d *evidence) hasRevertRules() bool { return d.theirs.HasRendered() }

// hasOverrideRules is false without a rendered history. The sources are then the only evidence, so a value counts even if it may be overridden.
func (d *evidence) hasOverrideRules() bool { return d.theirs.HasRendered() }

// lacksWholeField reports whether an edit is of a whole text or list, which 0.6.0 did not record.
func (d *evidence) lacksWholeField(e edit) bool {
	return e.Kind == WholeField && d.history.Format < WholeFormat
}
