// Package addons_test runs the add-on controller as a user does and compares it with the Helm CLI.
//
// Its tests have build tags. This file has none, because apidiff would report the package as removed.
package addons_test
