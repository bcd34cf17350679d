// Package process runs proxies as local processes. Each instance listens on its own
// loopback address. It dials from one of the machine's addresses if the provider has
// exits, and those instances share a process. Otherwise it has its own, dials from the
// loopback address, and reaches only targets on this machine, which suits development
// and fault tests. It requires Linux.
//
// Start at New in process.go, and then read Provider.Create in create.go. record.go stores each instance in a
// directory of its own. child.go starts an instance's process, and shared.go adds it to the shared one. exits.go
// assigns the machine's addresses.
//
// While the state directory is missing or does not match the file <stateDir>.identity, as when a disk is not mounted,
// no instance is created or considered deleted.
package process
