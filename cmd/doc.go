// Package cmd defines the fairlead command tree. Start at NewCommand in root.go.
//
// A command that fits in a file is in this package. The larger ones have a folder: addoncli, leasecli and poolcli for
// `fairlead addon`, `lease` and `pool`, and addonimport, backup, connect, contexts, dev and server. cli has what the
// commands share, app wires the components, and tools has the generators and linters, which are separate programs.
package cmd
