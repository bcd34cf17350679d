package sites

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"go.yaml.in/yaml/v3"
	"golang.org/x/net/http/httpguts"

	"example.com/fairlead/internal/proxies/reservation"
)

// maxBanText is the maximum length, in bytes, of the text that a rule searches for in a response body. It is
// far below 64 KiB, the amount of each body that a gateway searches.
const maxBanText = 1024

// banEntry is one item of a bans list in the targets file: a rule for recognizing a response as a ban.
type banEntry reservation.BanRule

// UnmarshalYAML reads and validates a rule. The status field may be a single number or a list.
func (b *banEntry) UnmarshalYAML(n *yaml.Node) error {
	var entry struct {
		Status       yaml.Node
		Header, Body string
	}
	if err := cmp.Or(onlyFields(n, "an entry of bans", "status", "header", "body"), n.Decode(&entry)); err != nil {
		return err
	}
	name, value, _ := strings.Cut(entry.Header, ":")
	b.Header, b.Value, b.Body = strings.TrimSpace(name), strings.TrimSpace(value), entry.Body
	if err := b.readStatuses(&entry.Status); err != nil {
		return err
	}
	switch {
	case len(b.Status) == 0 && entry.Header == "" && b.Body == "":
		return fmt.Errorf("line %d: a ban rule requires a status, a header or a body", n.Line)
	case entry.Header != "" && !httpguts.ValidHeaderFieldName(b.Header):
		return fmt.Errorf(`line %d: header must be a name or "name: text", such as "cf-mitigated: challenge"`, n.Line)
	case len(b.Body) > maxBanText:
		return fmt.Errorf("line %d: body must not exceed %d bytes", n.Line, maxBanText)
	}
	return nil
}

func (b *banEntry) readStatuses(n *yaml.Node) error {
	items := n.Content
	if n.Kind == yaml.ScalarNode {
		items = []*yaml.Node{n}
	}
	for _, item := range items {
		var status int
		if item.Decode(&status) != nil || status < http.StatusOK || status > 999 {
			return fmt.Errorf("line %d: status must be a number from 200 to 999, or a list such as [403, 503]", item.Line)
		}
		b.Status = append(b.Status, status)
	}
	if len(b.Status) == 1 && b.Status[0] == http.StatusOK && b.Header == "" && b.Body == "" {
		return fmt.Errorf("line %d: status 200 alone would ban every proxy; add a header or a body to this rule", n.Line)
	}
	return nil
}
