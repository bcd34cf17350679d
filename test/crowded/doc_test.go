// Package crowded_test installs, upgrades, approves and rolls back add-ons in a cluster whose admission webhooks and
// controllers edit their objects. A seed draws an add-on's settings, and the other writers in its namespace.
package crowded_test
