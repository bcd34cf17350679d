package server

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/utils/ptr"

	api "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/settingstore"
	"example.com/fairlead/internal/proxies/lease"
)

var errUnknownToken = settingstore.UnknownError("the tokens file has no token of that name; `fairlead token ls` lists them")

// listTokens runs on the leader, which sees every use of a token for crawling.
func (s *server) listTokens(w http.ResponseWriter, r *http.Request, _ *lease.Engine) error {
	if err := mayViewConfiguration(r); err != nil {
		return err
	}
	list := api.TokenList{Tokens: []api.Token{}}
	if t := s.Tokens; t != nil {
		list = api.TokenList{Tokens: httpapi.OrEmpty(t.uses.list(t.current())), Since: t.uses.since}
	}

	for i, token := range list.Tokens {
		list.Tokens[i].Fixed = !token.Revoked && settingstore.Has(s.Tokens.view().Fixed, token.Name)
	}

	httpapi.Respond(w, http.StatusOK, list)
	return nil
}

func (s *server) createToken(r *http.Request, spec api.TokenSpec) (api.CreatedToken, error) {
	secret, hash := NewToken()
	e := entryOf(spec, hash)
	if err := e.validate(); err != nil {
		return api.CreatedToken{}, settingstore.InvalidError("%v", err)
	}
	node, err := settingstore.YAMLNode(e)
	if err != nil {
		return api.CreatedToken{}, err
	}

	if !s.canSave() || !s.hasTokensFile() {
		owned := settingstore.ChartOwnedError("add this entry to auth.tokens, or to the tokens file", "auth:\n  tokens:\n    - "+settingstore.YAMLBlock(node, 6)+"\n")
		owned.Secret = secret
		return api.CreatedToken{}, owned
	}

	if !s.ownsToken(e.Name) {
		return api.CreatedToken{}, settingstore.ConflictError("entry_exists", "the chart defines token %s: choose another name", e.Name)
	}

	err = s.editTokens(r, tokenChange{e.Name, tokenAdded}, "", false, func(l *settingstore.EntryList) error {
		if l.Index(func(name string) bool { return name == e.Name }) >= 0 {
			return settingstore.ConflictError("entry_exists", "token %s exists: change it with `fairlead token set`, revoke it first, or choose another name", e.Name)
		}
		l.Add(node)
		return nil
	})
	message := fmt.Sprintf("created token %s (%s); it is shown only this once", e.Name, strings.Join(e.spec().Scopes, ", "))
	return api.CreatedToken{Change: api.Change{Message: message}, Secret: secret}, err
}

func (s *server) revokeToken(r *http.Request, name string, dryRun bool) (api.Change, error) {
	generated := s.mayRevokeGenerated(name)

	switch {
	case s.canSave() && settingstore.Has(s.Tokens.view().Hidden, name):
		return s.revokeHidden(r, name, dryRun)
	case !generated && !s.ownsToken(name):
		return api.Change{}, s.tokenOwnedByChart(name, "still works", "remove")
	}

	change := api.Change{Message: settingstore.RemovedVerb(dryRun) + " token " + name + ", and with it its sessions, tunnels and leases"}
	if e, err := s.Elector.Engine(); err == nil {
		if leases, err := e.List(r.Context(), func(client string) bool { return client == name }); err == nil {
			change.Message += fmt.Sprintf(" (%d active)", len(leases))
		}
	}
	if httpapi.CallerOf(r).Client == name {
		change.Warnings = []string{"that is the token of this request"}
	}

	if generated {
		change.Warnings = append(change.Warnings, "the chart's Secret retains the token, which would work again without the Secret "+s.Settings.Key.Name+"; "+s.regeneration(name))

		return change, s.revokeGenerated(r, name, dryRun)
	}

	return change, s.editTokens(r, tokenChange{name, tokenRevoked}, "", dryRun, func(l *settingstore.EntryList) error {
		f, _ := parseTokens(l.Text()) // the edit has validated it
		i := slices.IndexFunc(f.Tokens, func(e tokenEntry) bool { return e.Name == name })
		if i < 0 {
			return errUnknownToken
		}
		l.Remove(i)
		return s.checkRevocable(f.Tokens[i], f.Tokens)
	})
}

func (s *server) checkRevocable(e tokenEntry, all []tokenEntry) error {
	// No component uses a stored token, and the chart's values can always add an operator.
	if s.Settings != nil {
		return nil
	}

	isOperator := slices.Contains(e.Scopes, access.ScopeOperator)
	otherOperator := func(other tokenEntry) bool {
		return other.Name != e.Name && slices.Contains(other.Scopes, access.ScopeOperator)
	}

	own, _ := os.ReadFile(filepath.Clean(s.OwnTokenFile)) // without the file, the next start replaces the token
	switch {
	case isOperator && !slices.ContainsFunc(all, otherOperator):
		return settingstore.ConflictError("entry_in_use", "%s is the last operator token; to replace the server's own, delete %s and restart", e.Name, s.OwnTokenFile)
	case strings.EqualFold(e.SHA256, hashToken(trimToken(string(own)))):
		// The worker and the backups would fail, and the next start would list the token again.
		return settingstore.ConflictError("entry_in_use", "the server itself uses token %s; to replace it, delete %s and restart", e.Name, s.OwnTokenFile)
	}
	return nil
}

// editTokens changes the tokens file, puts it into effect, and records the change in the caller's name. The timeline's
// entry ends with details.
func (s *server) editTokens(r *http.Request, change tokenChange, details string, dryRun bool, edit func(*settingstore.EntryList) error) error {
	t := s.Tokens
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

	s.applyTokens(r, change.name, change.message+details)
	t.recorded.Delete(tokenChange{change.name, tokenChanged})

	return nil
}

// applyTokens records a change that has been saved, and puts it into effect.
func (s *server) applyTokens(r *http.Request, name, message string) {
	s.recordChange(r, api.ActionEdit, "Token", name, message)
	s.Tokens.file.Check()

	// Without an engine there are no leases to end here. The leader or the next engine ends them.
	if e, err := s.Elector.Engine(); err == nil {
		s.revoke(r.Context(), e)
	}
}

func entryOf(spec api.TokenSpec, hash string) tokenEntry {
	e := tokenEntry{Name: spec.Name, SHA256: hash, Namespaces: spec.Namespaces}
	for _, scope := range spec.Scopes {
		e.Scopes = append(e.Scopes, access.Scope(scope))
	}
	if spec.Scopes == nil {
		e.Scopes = []access.Scope{access.ScopeCrawler}
	}
	e.Quota = unlessZero(tokenQuota{Leases: unlessZero(spec.MaxLeases), Waiting: unlessZero(spec.MaxWaiting)})
	e.ByteLimit = unlessZero(crawl.ByteLimit{
		Daily: unlessZero(crawl.ByteSize(spec.DailyBytes)), Monthly: unlessZero(crawl.ByteSize(spec.MonthlyBytes)), ResetDay: unlessZero(spec.ResetDay),
	})
	return e
}

func unlessZero[T comparable](value T) *T {
	if value == *new(T) {
		return nil
	}
	return &value
}

func (e tokenEntry) spec() api.TokenSpec {
	quota := e.Quota.quota()
	limit := ptr.Deref(e.ByteLimit, crawl.ByteLimit{})
	spec := api.TokenSpec{
		Name: e.Name, Namespaces: e.Namespaces, MaxLeases: quota.Leases, MaxWaiting: quota.Waiting,
		DailyBytes: string(ptr.Deref(limit.Daily, "")), MonthlyBytes: string(ptr.Deref(limit.Monthly, "")), ResetDay: ptr.Deref(limit.ResetDay, 0),
	}
	for _, scope := range e.Scopes {
		spec.Scopes = append(spec.Scopes, string(scope))
	}
	return spec
}
