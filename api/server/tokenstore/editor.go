package tokenstore

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/settingstore"
)

var errUnknownToken = settingstore.UnknownError("the tokens file has no token of that name; `fairlead token ls` lists them")

// Editor lists, creates, changes and revokes tokens for a caller whose scope the API has checked.
type Editor struct {
	// Store is nil if authentication is disabled.
	Store *Store
	// Settings holds the tokens that commands have added in a cluster. It may be nil.
	Settings *settingstore.Store
	// OwnTokenFile holds the token of `fairlead server` itself, and Generated names the chart's Secret of generated
	// tokens. Either may be empty.
	OwnTokenFile string
	Generated    types.NamespacedName
	// CanSave reports whether the API may write its files or Settings.
	CanSave func() bool
	// ActiveLeases counts a client's leases. known is false unless this replica is the leader.
	ActiveLeases func(ctx context.Context, client string) (count int, known bool)
	// Record adds a change to the timeline, in the name of the request's caller.
	Record func(r *http.Request, name, message string)
	// EndRevoked ends the leases that the tokens no longer allow.
	EndRevoked func(context.Context)
}

// List describes the current tokens, and those that were revoked since the API started.
func (ed *Editor) List() api.TokenList {
	t := ed.Store
	if t == nil {
		return api.TokenList{Tokens: []api.Token{}}
	}

	list := api.TokenList{Tokens: httpapi.OrEmpty(t.uses.list(t.Current())), Since: t.uses.since}
	for i, token := range list.Tokens {
		list.Tokens[i].Fixed = !token.Revoked && settingstore.Has(t.View().Fixed, token.Name)
	}

	return list
}

// Create adds a token, and returns its secret.
func (ed *Editor) Create(r *http.Request, spec api.TokenSpec) (api.CreatedToken, error) {
	secret, hash := Generate()

	e := entryOf(spec, hash)
	if err := e.validate(); err != nil {
		return api.CreatedToken{}, settingstore.InvalidError("%v", err)
	}

	node, err := settingstore.YAMLNode(e)
	if err != nil {
		return api.CreatedToken{}, err
	}

	if !ed.CanSave() || ed.Store.File() == nil {
		owned := settingstore.ChartOwnedError("add this entry to auth.tokens, or to the tokens file", "auth:\n  tokens:\n    - "+settingstore.YAMLBlock(node, 6)+"\n")
		owned.Secret = secret
		return api.CreatedToken{}, owned
	}

	if !ed.ownsToken(e.Name) {
		return api.CreatedToken{}, settingstore.ConflictError("entry_exists", "the chart defines token %s: choose another name", e.Name)
	}

	err = ed.editTokens(r, tokenChange{e.Name, tokenAdded}, "", false, func(l *settingstore.EntryList) error {
		if l.Index(func(name string) bool { return name == e.Name }) >= 0 {
			return settingstore.ConflictError("entry_exists", "token %s exists: change it with `fairlead token set`, revoke it first, or choose another name", e.Name)
		}
		l.Add(node)

		return nil
	})
	message := fmt.Sprintf("created token %s (%s); it is shown only this once", e.Name, strings.Join(e.spec().Scopes, ", "))

	return api.CreatedToken{Change: api.Change{Message: message}, Secret: secret}, err
}

// Revoke removes a token, and ends its leases.
func (ed *Editor) Revoke(r *http.Request, name string, dryRun bool) (api.Change, error) {
	generated := ed.mayRevokeGenerated(name)

	switch {
	case ed.CanSave() && settingstore.Has(ed.Store.View().Hidden, name):
		return ed.revokeHidden(r, name, dryRun)
	case !generated && !ed.ownsToken(name):
		return api.Change{}, ed.tokenOwnedByChart(name, "still works", "remove")
	}

	change := api.Change{Message: settingstore.RemovedVerb(dryRun) + " token " + name + ", and with it its sessions, tunnels and leases"}
	if count, known := ed.ActiveLeases(r.Context(), name); known {
		change.Message += fmt.Sprintf(" (%d active)", count)
	}

	if httpapi.CallerOf(r).Client == name {
		change.Warnings = []string{"that is the token of this request"}
	}

	if generated {
		change.Warnings = append(change.Warnings, "the chart's Secret retains the token, which would work again without the Secret "+ed.Settings.Key.Name+"; "+ed.regeneration(name))

		return change, ed.revokeGenerated(r, name, dryRun)
	}

	return change, ed.editTokens(r, tokenChange{name, tokenRevoked}, "", dryRun, func(l *settingstore.EntryList) error {
		f, _ := parseTokens(l.Text()) // the edit has validated it

		i := slices.IndexFunc(f.Tokens, func(e tokenEntry) bool { return e.Name == name })
		if i < 0 {
			return errUnknownToken
		}
		l.Remove(i)

		return ed.checkRevocable(f.Tokens[i], f.Tokens)
	})
}

func (ed *Editor) checkRevocable(e tokenEntry, all []tokenEntry) error {
	// No component uses a stored token, and the chart's values can always add an operator.
	if ed.Settings != nil {
		return nil
	}

	isOperator := slices.Contains(e.Scopes, access.ScopeOperator)
	otherOperator := func(other tokenEntry) bool {
		return other.Name != e.Name && slices.Contains(other.Scopes, access.ScopeOperator)
	}

	own, _ := os.ReadFile(filepath.Clean(ed.OwnTokenFile)) // without the file, the next start replaces the token
	switch {
	case isOperator && !slices.ContainsFunc(all, otherOperator):
		return settingstore.ConflictError("entry_in_use", "%s is the last operator token; to replace the server's own, delete %s and restart", e.Name, ed.OwnTokenFile)
	case strings.EqualFold(e.SHA256, hashToken(fileutil.Token(own))):
		// The worker and the backups would fail, and the next start would list the token again.
		return settingstore.ConflictError("entry_in_use", "the server itself uses token %s; to replace it, delete %s and restart", e.Name, ed.OwnTokenFile)
	}

	return nil
}

// editTokens changes the tokens file, puts it into effect, and records the change in the caller's name. The timeline's
// entry ends with details.
func (ed *Editor) editTokens(r *http.Request, change tokenChange, details string, dryRun bool, edit func(*settingstore.EntryList) error) error {
	t := ed.Store
	marked := false

	err := t.file.Edit(r.Context(), dryRun, func(l *settingstore.EntryList) error {
		err := edit(l)
		// Another request may load the new file before this one does, and must not record it as an edit by hand.
		marked = err == nil && !dryRun && t.file.Store == nil
		if marked {
			t.recorded.Store(change, true)
		}

		return err
	})
	if err != nil && marked {
		t.recorded.Delete(change)
	}

	if err != nil || dryRun {
		return err
	}

	ed.applyTokens(r, change.name, change.message+details)
	t.recorded.Delete(tokenChange{change.name, tokenChanged})

	return nil
}

// applyTokens records a change that has been saved, and puts it into effect.
func (ed *Editor) applyTokens(r *http.Request, name, message string) {
	ed.Record(r, name, message)
	ed.Store.file.Check()
	ed.EndRevoked(r.Context())
}
