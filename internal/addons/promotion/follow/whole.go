package follow

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"example.com/fairlead/internal/addons/promotion"
)

// This file adds the fields for what the digests of single values do not show: order, repetition, grouping and type.

// list adds the fields of a list's elements, and one for the whole list.
func (r *fieldReader) list(p part, at string, elements []any) {
	count := map[string]int{}
	for _, element := range elements {
		count[nameOf(element)]++
	}

	var entries [][]promotion.Field
	for _, element := range elements {
		start := len(r.fields)
		r.element(p, at, element)
		entry := r.fields[start:]

		// The fields of an element with a unique name say which element they belong to. Only its position is missing.
		if name := nameOf(element); name != "" && count[name] == 1 {
			position := p.field(promotion.PlainField, at+"."+r.names.Replace(name), "position", "")
			if !p.public(at+"."+name, "") || p.unmarked {
				position.Kind = promotion.SecretField
			}
			entry = []promotion.Field{position}
		}
		entries = append(entries, entry)
	}

	r.whole(p, at, entries)
}

func nameOf(element any) string {
	object, _ := element.(map[string]any)
	name, _ := object["name"].(string)
	return name
}

// isQuoted reports whether a value is a string that reads like a number or a boolean. Its own digest is the same as theirs.
func isQuoted(value any) bool {
	text, isString := value.(string)
	return isString && json.Valid([]byte(text)) && !strings.ContainsAny(text, `"[{`)
}

// whole adds the field for a text or a list. Its digest follows from what the report shows of the entries anyway, so that
// no secret influences it. If there are secret entries, a second field has them too.
func (r *fieldReader) whole(p part, at string, entries [][]promotion.Field) {
	public := p.join(promotion.WholeField, at, entries)
	if len(public.Entries) > 0 {
		r.fields = append(r.fields, public)
	}

	if all := p.join(promotion.SecretField, at, entries); len(all.Entries) > len(public.Entries) {
		r.fields = append(r.fields, all)
	}
}

// join returns a field that consists of entries. It has their secret fields only if it is secret itself.
func (p part) join(kind promotion.FieldKind, at string, entries [][]promotion.Field) promotion.Field {
	omitted := func(f promotion.Field) bool {
		return f.Kind == promotion.NameField || f.Kind == promotion.SecretField && kind != promotion.SecretField
	}

	var included [][]promotion.Field
	for _, entry := range entries {
		if entry = slices.DeleteFunc(slices.Clone(entry), omitted); len(entry) > 0 {
			included = append(included, entry)
		}
	}

	var digests []promotion.Digest
	var text strings.Builder

	for _, entry := range included {
		for i, f := range entry {
			// Mark the fields that continue an entry, because a field can move from one entry to the next.
			if i > 0 && len(included) > 1 {
				digests = append(digests, 0)
				text.WriteString("+")
			}

			digests = append(digests, f.Digest)
			if f.Kind == promotion.CredentialField {
				f.Digest = f.Digest.Narrowed()
			}

			// Only the lower half is the same in a cluster that names the part differently.
			fmt.Fprintf(&text, "%08x", uint64(f.Digest&0xffffffff))
		}
	}

	key := "whole"
	if kind == promotion.SecretField {
		key = "whole with secrets"
	}

	f := p.field(kind, at, key, text.String())
	f.Entries = digests

	return f
}
