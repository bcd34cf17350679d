// Package addoncli implements the `fairlead addon` commands that call the HTTP API.
//
// Start at Commands in command.go, which lists them. Most have a file of their name. follow.go watches a sync for
// --wait.
package addoncli
