// Package fileutil writes files atomically, reloads configuration files when they change, and finds the mistakes in them
// that YAML parsers ignore.
package fileutil
