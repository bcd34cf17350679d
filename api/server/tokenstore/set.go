package tokenstore

import (
	"cmp"
	"net/http"
	"reflect"
	"slices"

	"go.yaml.in/yaml/v3"
	"k8s.io/utils/ptr"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/settingstore"
)

// Set changes a token's settings, and retains its secret.
func (ed *Editor) Set(r *http.Request, settings api.TokenSettings) (change api.Change, err error) {
	name := httpapi.PathParam(r, "name")

	given, err := settingstore.YAMLNode(settings)
	if err != nil || len(given.Content) == 0 {
		return change, cmp.Or(err, settingstore.InvalidError("give at least one setting to change"))
	}

	if !ed.ownsToken(name) {
		return change, ed.tokenOwnedByChart(name, "is unchanged", "change")
	}

	err = ed.editTokens(r, tokenChange{name, tokenChanged}, " "+settingstore.YAMLLine(given.Content...), false, func(l *settingstore.EntryList) error {
		f, _ := parseTokens(l.Text()) // the edit has validated it

		i := slices.IndexFunc(f.Tokens, func(e tokenEntry) bool { return e.Name == name })
		if i < 0 {
			return errUnknownToken
		}

		old := f.Tokens[i]

		e := old.with(settings)
		if err := e.validate(); err != nil {
			return settingstore.InvalidError("%v", err)
		}

		if slices.Contains(old.Scopes, access.ScopeOperator) && !slices.Contains(e.Scopes, access.ScopeOperator) {
			if err := ed.checkRevocable(old, f.Tokens); err != nil {
				return err
			}
		}

		node, err := settingstore.YAMLNode(e)
		if err != nil {
			return err
		}

		replaceTokenFields(l, i, node)
		change.Message = "token " + name + " now has " + settingstore.YAMLLine(settingstore.YAMLFields(node, "name", "sha256")...)

		return nil
	})

	return change, err
}

// with returns e with the given settings.
func (e tokenEntry) with(s api.TokenSettings) tokenEntry {
	spec := e.spec()
	spec.MaxLeases = ptr.Deref(s.MaxLeases, spec.MaxLeases)
	spec.MaxWaiting = ptr.Deref(s.MaxWaiting, spec.MaxWaiting)
	spec.DailyBytes = ptr.Deref(s.DailyBytes, spec.DailyBytes)
	spec.MonthlyBytes = ptr.Deref(s.MonthlyBytes, spec.MonthlyBytes)

	if spec.MonthlyBytes == "" {
		spec.ResetDay = 0
	}

	spec.ResetDay = ptr.Deref(s.ResetDay, spec.ResetDay)

	if s.Scopes != nil {
		spec.Scopes = s.Scopes
	}

	if s.Namespaces != nil {
		spec.Namespaces = append([]string(nil), s.Namespaces...) // nil stands for all
	}

	return entryOf(spec, e.SHA256)
}

// replaceTokenFields gives entry i the fields of wanted. It leaves those alone that are equal, with their comments.
func replaceTokenFields(l *settingstore.EntryList, i int, wanted *yaml.Node) {
	var before, after map[string]any

	_ = cmp.Or(l.Entries()[i].Decode(&before), wanted.Decode(&after)) // both are valid entries

	for _, key := range []string{"scopes", "namespaces", "quota", "byteLimit"} {
		if reflect.DeepEqual(before[key], after[key]) {
			continue
		}

		// Set cannot replace a value on several lines.
		if settingstore.YAMLField(l.Entries()[i], key) != nil {
			l.Unset(i, key)
		}

		if value := settingstore.YAMLField(wanted, key); value != nil {
			l.Set(i, key, value)
		}
	}
}
