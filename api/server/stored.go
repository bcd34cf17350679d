package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/settingstore"
	"example.com/fairlead/internal/status/attention"
)

// This file connects the tokens and targets to Options.Settings, which holds the entries that commands have added.

func (s *server) attachSettings() {
	if s.hasTokensFile() {
		s.Tokens.file.Store = s.Settings
	}

	if s.Targets != nil {
		s.Targets.file.Store = s.Settings
	}
}

func (s *server) hasTokensFile() bool { return s.Tokens != nil && s.Tokens.file.Path != "" }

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
		"tokens":    s.canSave() && s.hasTokensFile(),
	}

	return slices.DeleteFunc([]string{"providers", "receivers", "targets", "tokens"}, func(name string) bool { return writable[name] }), nil
}

// settingsState reports the store's errors, and the stored entries that the chart's values override.
func (s *server) settingsState() api.Component {
	tokens := s.Tokens.view()
	targets := s.Targets.view()

	if err := errors.Join(s.Settings.Err(), tokens.Err, targets.Err); err != nil {
		return attention.Down(attention.StoredSettings, err.Error())
	}

	var commands []string
	for _, e := range tokens.Hidden {
		commands = append(commands, "`fairlead token revoke "+e.Keys[0]+"`")
	}

	for _, e := range targets.Hidden {
		commands = append(commands, "`fairlead sites unset '"+e.Keys[0]+"'`")
	}

	state := api.Component{Name: attention.StoredSettings, State: api.ComponentUp}
	if len(commands) > 0 {
		state.Message = "the chart's values override stored entries, which would apply again without them; to remove those, run " + strings.Join(commands, " and ")
	}

	return state
}

// removeHidden removes a stored entry that the chart's values override.
func removeHidden[T comparable](s *server, r *http.Request, file *settingstore.Overlay[T], kind, name string, dryRun bool) (api.Change, error) {
	change := api.Change{
		Message:  fmt.Sprintf("%s the stored entry of %s, which is not in effect", settingstore.RemovedVerb(dryRun), name),
		Warnings: []string{"the entry in the chart's values still applies"},
	}

	err := file.RemoveHidden(r.Context(), dryRun, name)
	if err == nil && !dryRun {
		s.recordChange(r, api.ActionEdit, kind, name, change.Message)
	}

	return change, err
}

// entries identifies each token by its name and its hash.
func (t *Tokens) entries(data []byte) (entries []settingstore.Entry, err error) {
	f, err := t.parse(data)

	for _, e := range f.Tokens {
		node, nodeErr := settingstore.YAMLNode(e)
		err = cmp.Or(err, nodeErr)

		entries = append(entries, settingstore.Entry{Keys: []string{e.Name, strings.ToLower(e.SHA256)}, Node: node})
	}

	return entries, err
}

// targetEntries identifies each entry by its normalized patterns.
func targetEntries(data []byte) (entries []settingstore.Entry, err error) {
	policies, err := parseTargets(data)
	if err != nil {
		return nil, err
	}

	for i, node := range targetNodes(data) {
		entries = append(entries, settingstore.Entry{Keys: policies.written[i].patterns(), Node: &node})
	}

	return entries, nil
}

// targetNodes returns the entries of a valid targets file. Like its reader, it omits those that are null.
func targetNodes(data []byte) []yaml.Node {
	var f struct{ Targets []yaml.Node }

	_ = yaml.Unmarshal(data, &f)

	return slices.DeleteFunc(f.Targets, func(entry yaml.Node) bool { return settingstore.YAMLField(&entry, "target") == nil })
}

// view returns the state of the entries. t may be nil.
func (t *Targets) view() settingstore.View[*targetPolicies] {
	if t == nil {
		return settingstore.View[*targetPolicies]{}
	}

	return t.file.View()
}
