package testutil

import (
	"strconv"
	"testing"

	"example.com/fairlead/internal/pkg/ports"
)

// This file reserves free loopback ports for tests. A reserved port refuses connections until the test listens on it.
// The reservation lasts until the test ends, and applies to all tests on the machine.

// ReservePort reserves a port and returns its number as a string.
func ReservePort(t testing.TB) string {
	t.Helper()

	reserved, err := ports.Reserve(1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(reserved.Release)

	return strconv.Itoa(reserved.Ports[0])
}

// ReserveAddress reserves a port and returns it as 127.0.0.1:port.
func ReserveAddress(t testing.TB) string {
	t.Helper()
	return "127.0.0.1:" + ReservePort(t)
}

// ReserveAddresses reserves n ports and returns each as 127.0.0.1:port.
func ReserveAddresses(t testing.TB, n int) []string {
	t.Helper()

	addresses := make([]string, n)
	for i := range addresses {
		addresses[i] = ReserveAddress(t)
	}

	return addresses
}
