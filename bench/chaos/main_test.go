package main

import (
	"os"
	"testing"
)

func TestMain(m *testing.M) {
	if code, isRole := runRole(os.Args); isRole {
		os.Exit(code)
	}
	os.Exit(m.Run())
}
