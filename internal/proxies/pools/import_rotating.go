package pools

import (
	"cmp"
	"fmt"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/pools/proxylist"
)

// SetRotating decides whether the pool is rotating, and reports whether it has marked the pool because of a placeholder.
// That happens only to a pool that does not exist yet, and only if i.Rotating is nil. It returns a RefusedError if a
// placeholder would remain unfilled. Call Read first, unless the import is of a link.
func (i *Import) SetRotating(pool *crawl.ProxyPool) (marked bool, err error) {
	placeholder := i.placeholder
	if name := firstPlaceholder(i.Login); name != "" {
		placeholder = fmt.Sprintf("the login has the placeholder {%s}", name)
	}

	marked = placeholder != "" && pool.ResourceVersion == "" && i.Rotating == nil

	t := &pool.Spec.Template.Spec
	t.Rotating = marked || *cmp.Or(i.Rotating, &t.Rotating)

	if placeholder != "" && !t.Rotating {
		return false, RefusedError(placeholder + "; " + i.RotatingRemedy)
	}

	return marked, nil
}

// findPlaceholder describes the first login of the list that has a placeholder, or returns "".
func findPlaceholder(list *proxylist.List) string {
	for _, e := range list.Entries {
		if name := firstPlaceholder(e.Username, e.Password); name != "" {
			return fmt.Sprintf("the login of %s has the placeholder {%s}", e, name)
		}
	}

	return ""
}

// firstPlaceholder returns the name of a placeholder in the login, or "".
func firstPlaceholder(login ...string) string {
	for _, name := range attributes.PlaceholderNames(login...) {
		if name == attributes.SessionPlaceholder || name == "country" { // any other {name} may be literal text in a password
			return name
		}
	}

	return ""
}
