package process_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/process"
	"example.com/fairlead/activities/provider/providertest"
)

// startMarker is what runCall prints just before it makes the call.
const startMarker = "\n"

// runCall is the main function of a subprocess that makes one call on the state directory.
func runCall(call providertest.Call, stateDir, network, request string) int {
	var req provider.Request
	err := json.Unmarshal([]byte(request), &req)
	var p *process.Provider
	if err == nil {
		p, err = process.New(process.Options{
			Settings:  process.Settings{StateDir: stateDir, Network: network},
			ClusterID: providertest.Cluster,
			Command:   []string{os.Args[0], asProxy},
		})
	}
	if err == nil {
		_, err = os.Stdout.WriteString(startMarker)
	}
	if err == nil {
		err = call.Make(context.Background(), p, req)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// firstKill is the delay before the first kill. It is shorter than any step of a call, so that successive kills
// hit each step.
const firstKill = time.Millisecond

// killAfter returns how long to wait before the kill, for the given step. The delay grows by a quarter with
// each step, so a slow machine needs only a few more kills.
func killAfter(steps int) time.Duration {
	after := firstKill
	for range steps {
		after += after / 4
	}
	return after
}

// killIn runs a call in a subprocess and kills the subprocess after killAfter(steps).
func (b *backend) killIn(t *testing.T, call providertest.Call, req provider.Request, steps int) (ended bool) {
	t.Helper()
	data, err := json.Marshal(req)
	must(t, err)
	var stderr strings.Builder
	program := exec.Command(os.Args[0], string(call), b.options.StateDir, b.options.Network, string(data))
	program.Stderr = &stderr
	out, err := program.StdoutPipe()
	must(t, err)
	must(t, program.Start())
	if _, err := out.Read(make([]byte, len(startMarker))); err != nil {
		t.Errorf("the subprocess did not start: %v", err)
	}
	kill := time.AfterFunc(killAfter(steps), func() { _ = program.Process.Kill() }) // It may have exited already.
	err = program.Wait()
	if kill.Stop() && err != nil {
		t.Fatalf("%s: %v: %s", call, err, stderr.String())
	}
	return err == nil
}
