// Package testutil has the test helpers that start no server: free ports, git repositories, tokens, pseudoterminals,
// the sizes of a soak, and the inputs of a cached test. deploy/local/localtest starts the servers.
package testutil
