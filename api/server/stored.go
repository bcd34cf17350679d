package server

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/sites"
	"example.com/fairlead/internal/status/attention"
)

// This file connects the stores of tokens and sites to the lease engine, the timeline and Options.Settings, which holds
// the entries that commands have added.

func (s *server) tokenEditor() *tokenstore.Editor {
	return &tokenstore.Editor{
		Store: s.Tokens, Settings: s.Settings, OwnTokenFile: s.OwnTokenFile, Generated: s.GeneratedTokens,
		CanSave: s.canSave, ActiveLeases: s.countLeases, EndRevoked: s.revokeIfLeading,
		Record: func(r *http.Request, name, message string) { s.recordChange(r, api.ActionEdit, "Token", name, message) },
	}
}

func (s *server) siteEditor() *sites.Editor {
	return &sites.Editor{
		Store: s.Targets, CanSave: s.canSave, SetBudgets: s.Elector.SetBudgets,
		HasPool: func(name string) bool {
			return len(s.fleet.PoolsMatching(attributes.Terms{Exact: map[string]string{poolAttribute: name}}, nil)) > 0
		},
		Record: func(who, target, message string) {
			s.record(api.Activity{Action: api.ActionEdit, Kind: attention.KindSite, Name: target, Who: who, Message: message})
		},
	}
}

func (s *server) setSite(r *http.Request, change api.SiteChange) (api.Change, error) {
	return s.siteEditor().Set(r.Context(), httpapi.CallerOf(r).Name, httpapi.PathParam(r, "name"), change)
}

func (s *server) removeSite(r *http.Request, name string, dryRun bool) (api.Change, error) {
	return s.siteEditor().Remove(r.Context(), httpapi.CallerOf(r).Name, name, dryRun)
}

// listTokens runs on the leader, which sees every use of a token for crawling.
func (s *server) listTokens(w http.ResponseWriter, r *http.Request, _ *lease.Engine) error {
	if err := mayViewConfiguration(r); err != nil {
		return err
	}

	httpapi.Respond(w, http.StatusOK, s.tokenEditor().List())

	return nil
}

func (s *server) countLeases(ctx context.Context, client string) (count int, known bool) {
	e, err := s.Elector.Engine()
	if err != nil {
		return 0, false
	}

	leases, err := e.List(ctx, func(holder string) bool { return holder == client })

	return len(leases), err == nil
}

// canSave reports whether the API may write its files or the settings store.
func (s *server) canSave() bool {
	return s.OwnTokenFile != "" || s.Settings.Writable()
}

// listReadOnly returns the collections that this API cannot change.
func (s *server) listReadOnly(context.Context) ([]string, error) {
	writable := map[string]bool{
		"providers": s.OwnTokenFile != "",
		"receivers": s.canSave(),
		"targets":   s.canSave() && s.Targets != nil,
		"tokens":    s.canSave() && s.Tokens.File() != nil,
	}

	return slices.DeleteFunc([]string{"providers", "receivers", "targets", "tokens"}, func(name string) bool { return writable[name] }), nil
}

// settingsState reports the store's errors, and the stored entries that the chart's values override.
func (s *server) settingsState() api.Component {
	tokens := s.Tokens.View()
	targets := s.Targets.View()

	if err := errors.Join(s.Settings.Err(), tokens.Err, targets.Err); err != nil {
		return attention.Down(attention.StoredSettings, err.Error())
	}

	var commands []string
	for _, e := range tokens.Hidden {
		commands = append(commands, "`fairlead token revoke "+text.ShellWord(e.Keys[0])+"`")
	}

	for _, e := range targets.Hidden {
		commands = append(commands, "`fairlead sites unset "+text.ShellQuoted(e.Keys[0])+"`")
	}

	state := api.Component{Name: attention.StoredSettings, State: api.ComponentUp}
	if len(commands) > 0 {
		state.Message = "the chart's values override stored entries, which would apply again without them; to remove those, run " + strings.Join(commands, " and ")
	}

	return state
}
