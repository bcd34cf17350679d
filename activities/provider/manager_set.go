package provider

import (
	"cmp"
	"context"
	"slices"

	"go.yaml.in/yaml/v3"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/settingstore"
)

// typeProcess is the type of api.ProviderOwn in the providers file.
const typeProcess = "process"

// Set checks a provider with the given settings, and only then changes it in the file.
func (m *FileManager) Set(ctx context.Context, name string, s api.ProviderSettings) (change api.Change, err error) {
	if len(s.AllowedClients) > 0 {
		s.AllowedClients = asCIDRs(s.AllowedClients)
	}

	given, err := settingstore.YAMLNode(s)

	switch {
	case err != nil || len(given.Content) == 0:
		return change, cmp.Or(err, settingstore.InvalidError("give at least one setting to change"))
	case m.Disabled:
		return change, errDisabled
	case s.Addresses != nil && len(s.Addresses) == 0:
		return change, errNoAddresses
	case m.Registry == nil:
		return change, settingstore.ChartOwnedError("set these in the entry of "+name+" in providers", settingstore.YAMLBlock(given, 0)+"\n")
	}

	var candidate []byte

	set := func(l *settingstore.EntryList) error {
		err := setFields(l, name, given)
		candidate = l.Text()

		return err
	}

	if err := m.file().Edit(true, set); err != nil {
		return change, err
	}

	// The check can be slow, so the file is not locked meanwhile.
	if change, err = m.check(ctx, candidate, api.ProviderSpec{Name: name}); err != nil {
		return change, err
	}

	if err := m.file().Edit(false, set); err != nil {
		return change, err
	}

	m.Registry.Reload()
	change.Message = "provider " + name + " passed its check, and now has " + settingstore.YAMLLine(given.Content...) +
		"; running proxies retain their settings, but a Squid that permits a client or destination which you removed is replaced, " +
		"and after a change of clients or destinations, so is a proxy that has never been Ready; replace others with `fairlead pool replace`"

	if s.Locations != nil || s.Subnets != nil {
		change.Warnings = append(change.Warnings, "proxies in a location that the provider no longer has are replaced, and get new addresses")
	}

	return change, nil
}

func setFields(l *settingstore.EntryList, name string, given *yaml.Node) error {
	i := l.Index(func(other string) bool { return other == name })
	if i < 0 {
		return errUnknown
	}

	kind := settingstore.YAMLField(l.Entries()[i], "type").Value
	known := fields[kind]

	switch {
	case kind == typeProcess:
		known = fields[api.ProviderOwn]
	case known == nil: // kubernetes and kvm, which Add does not support
		known = []string{"allowDestinations"}
	}

	switch block := settingstore.YAMLField(l.Entries()[i], kind); {
	case block == nil:
		l.SetIn(l.Entries()[i], kind, &yaml.Node{Kind: yaml.MappingNode})
	case block.Kind != yaml.MappingNode:
		return settingstore.InvalidError("the block %s of provider %s is empty or an alias; edit the providers file", kind, name)
	}

	for pair := range slices.Chunk(given.Content, 2) {
		key := pair[0].Value

		if !slices.Contains(known, key) {
			return settingstore.InvalidError("provider %s has no setting %s", name, key)
		}

		if key == "addresses" {
			key = "exits"
		}

		l.SetIn(settingstore.YAMLField(l.Entries()[i], kind), key, settingstore.CopyYAML(pair[1]))
	}

	return nil
}

// settingsIn returns the settings that Set can change, of each provider in a file.
func settingsIn(text []byte) map[string]api.ProviderSettings {
	var file struct{ Providers []yaml.Node }

	_ = fileutil.ConfigYAML.Read(text).UnmarshalV3(&file) // an invalid file has no settings to show
	all := map[string]api.ProviderSettings{}

	for _, entry := range file.Providers {
		var id struct{ Name, Type string }

		_ = entry.Decode(&id)
		list := func(key string) (items []string) {
			if value := settingstore.YAMLField(settingstore.YAMLField(&entry, id.Type), key); value != nil {
				_ = value.Decode(&items)
			}

			return items
		}

		all[id.Name] = api.ProviderSettings{
			Locations: list("locations"), SSHKeys: list("sshKeys"), Subnets: list("subnets"), AllowedClients: list("allowedClients"),
			Addresses: list("exits"), AllowDestinations: list("allowDestinations"),
		}
	}

	return all
}
