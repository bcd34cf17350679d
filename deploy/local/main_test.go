//go:build verify

package local_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"example.com/fairlead/deploy/local"
	"example.com/fairlead/deploy/local/localtest"
)

// These variables make the test binary run a stack instead of the tests.
const (
	envOptions = "LOCAL_TEST_OPTIONS"
	envReady   = "LOCAL_TEST_READY"
)

func TestMain(m *testing.M) {
	if text := os.Getenv(envOptions); text != "" {
		fmt.Fprintln(os.Stderr, runStack(text))
		os.Exit(1)
	}
	os.Exit(localtest.Main(m))
}

// subprocessEnv returns the environment that makes the test binary run a stack and write the ready file once it
// is up.
func subprocessEnv(o local.Options, ready string) []string {
	o.Progress = nil
	text, err := json.Marshal(subprocessOptions{o.StateDir, o.BinDir, o.Ports, o.Node, o.NodeSubnet})
	if err != nil {
		panic(err)
	}
	return []string{envOptions + "=" + string(text), envReady + "=" + ready}
}

// subprocessOptions holds the options that are passed to the subprocess.
type subprocessOptions struct {
	StateDir, BinDir string
	Ports            local.Ports
	Node             bool
	NodeSubnet       int
}

// runStack runs a stack until it is killed.
func runStack(text string) error {
	var w subprocessOptions
	if err := json.Unmarshal([]byte(text), &w); err != nil {
		return err
	}
	_, err := local.Start(context.Background(), local.Options{
		StateDir: w.StateDir, BinDir: w.BinDir, Ports: w.Ports, Node: w.Node, NodeSubnet: w.NodeSubnet,
	})
	if err != nil {
		return err
	}
	if err := os.WriteFile(os.Getenv(envReady), nil, 0o600); err != nil { // #nosec G703 -- a path of the test
		return err
	}
	select {}
}
