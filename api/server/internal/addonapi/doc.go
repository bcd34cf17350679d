// Package addonapi serves the API's routes for add-ons, their definitions in git, and GitSyncs. Each group of routes
// is a small type that is given only what it uses; Register lists them all.
//
// Start at Register in routes.go. store.go reads and annotates Addons, view.go converts them for responses, sync.go
// approves a plan, and definitions.go changes an add-on through a commit.
package addonapi
