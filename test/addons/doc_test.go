// Package addons_test runs the add-on controller as a user does and compares it with the Helm CLI.
package addons_test
