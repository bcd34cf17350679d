package cmd

import (
	"slices"

	"github.com/spf13/cobra"
)

// groups are the sections of `fairlead --help`, in order.
var groups = []struct {
	title    string
	commands []string
}{
	{"Run Fairlead:", []string{"server", "dev"}},
	{"Crawl:", []string{"connect", "lease"}},
	{"Manage proxies, sites and access:", []string{"pool", "provider", "sites", "token", "context"}},
	{"Monitor:", []string{"console", "status", "traffic", "usage", "activity", "notify"}},
	{"Back up:", []string{"backup", "restore"}},
	{"Manage cluster add-ons:", []string{"addon", "clusters", "freeze", "unfreeze"}},
	{"Run one component, as the Helm chart does:", []string{"api", "check-config", "gateway", "proxy", "starter", "worker"}},
}

// groupCommands assigns the root's commands to their sections. cobra lists any others last.
func groupCommands(root *cobra.Command) {
	for _, group := range groups {
		root.AddGroup(&cobra.Group{ID: group.title, Title: group.title})
		for _, cmd := range root.Commands() {
			if slices.Contains(group.commands, cmd.Name()) {
				cmd.GroupID = group.title
			}
		}
	}
}
