// Package install tests Fairlead as it runs in production: from the Helm chart, or as separate
// processes with secured connections.
package install
