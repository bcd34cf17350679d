// Package fileutil writes files atomically, reads tokens, reloads configuration files when they change, finds the
// mistakes in them that YAML parsers ignore, and refuses YAML that is too large to decode.
package fileutil
