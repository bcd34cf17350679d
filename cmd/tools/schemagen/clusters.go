package main

import (
	"encoding/json"
	"slices"
)

// This file adds what a definition may say about clusters. The parser's schema lacks that, because it validates a
// definition after it is resolved for one cluster.

// withClusters changes the schema of an ordinary definition into the published one.
func withClusters(s *schema) *schema {
	// An override may supply any field, so only a definition without overrides must be complete.
	s.If = &schema{Required: []string{"overrides"}}
	s.Else = takeRequirements(s)
	s.Else.AnyOf = s.AnyOf
	s.AnyOf = nil
	s.Required = []string{"name"}
	s.Dependencies = map[string][]string{"overrides": {"clusters"}, "exceptClusters": {"clusters"}}

	override := &schema{Type: types{"object"}, Required: []string{"clusters"}, Additional: json.RawMessage("false"), Properties: map[string]*schema{}}

	for name, field := range s.Properties {
		if name != "name" {
			allowPlaceholders(field)
			override.Properties[name] = &schema{Ref: "#/properties/" + name}
		}
	}

	override.Properties["clusters"] = selector("clusters selects the clusters that get this override.")
	override.Properties["lists"] = &schema{
		Enum: []json.RawMessage{json.RawMessage(`"append"`), json.RawMessage(`"replace"`)},
		Description: "lists says whether this override's valuesFiles, valuesFrom, patches, ignoreDifferences, dependsOn and windows " +
			"follow the inherited entries or replace them. Without it, each must be empty or have every inherited entry.",
	}
	s.Properties["clusters"] = selector("clusters selects the clusters of the clusters file that get this add-on. Overrides and placeholders require it.")
	s.Properties["exceptClusters"] = selector("exceptClusters takes clusters away from those that clusters selects.")
	s.Properties["overrides"] = &schema{
		Type: types{"array", "null"}, Items: override,
		Description: "overrides set fields in some clusters. Each one that matches applies, in order. Maps merge; scalars replace, and so do lists, unless the override has lists: append.",
	}

	return s
}

// takeRequirements removes the required fields from the maps that overrides merge, and returns them as a schema.
func takeRequirements(s *schema) *schema {
	taken := &schema{Required: s.Required, Properties: map[string]*schema{}}

	for name, field := range s.Properties {
		if slices.Contains(s.Required, name) && name != "name" {
			field.Type = append(field.Type, "null")
		}

		if nested := takeRequirements(field); len(nested.Required)+len(nested.Properties) > 0 {
			taken.Properties[name] = nested
		}
	}

	s.Required = nil

	return taken
}

// allowPlaceholders exempts the strings that have a placeholder from their pattern and choices.
func allowPlaceholders(s *schema) {
	if s.Pattern != "" || s.Enum != nil {
		s.AnyOf = []*schema{{Pattern: s.Pattern, Enum: s.Enum}, {Type: types{"string"}, Pattern: `\$\{\{\s*cluster\.`}}
		s.Pattern = ""
		s.Enum = nil
	}

	if s.Items != nil {
		allowPlaceholders(s.Items)
	}

	for _, field := range s.Properties {
		allowPlaceholders(field)
	}
}

func selector(description string) *schema {
	name := &schema{Type: types{"string"}}
	variables := &schema{Type: types{"object"}, Additional: json.RawMessage(`{"type": ["string", "number", "boolean"]}`)}

	return &schema{
		Description: description + " It is all, or a list of names and of maps of variables.",
		AnyOf:       []*schema{{Enum: []json.RawMessage{json.RawMessage(`"all"`)}}, {Type: types{"array"}, Items: &schema{AnyOf: []*schema{name, variables}}}},
	}
}
