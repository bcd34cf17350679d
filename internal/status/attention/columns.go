package attention

import (
	"strings"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// ColumnsExposed is the type of a finding that is only listed: a pool of an earlier release has attributes from columns
// that are neither well known nor named by its format.
const ColumnsExposed = "columns-exposed"

func exposedColumnFindings(p *crawl.ProxyPool) []Finding {
	if p.Status.List == nil || len(p.Status.List.ExposedColumns) == 0 {
		return nil
	}

	return []Finding{{
		Type: ColumnsExposed, Title: "List columns are readable by every client", Active: true, Warning: true, Silent: true,
		Message: "these columns are attributes, and may hold a vendor's key: " + strings.Join(p.Status.List.ExposedColumns, ", "),
		Remedy: "import the list or link again with `fairlead pool import`, or edit spec.list; " +
			"name the columns to retain with --format or list.format, and change any key that was exposed",
	}}
}
