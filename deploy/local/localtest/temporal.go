package localtest

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/log"

	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/temporal"
	"example.com/fairlead/internal/pkg/ports"
)

// namespaceCount returns how many namespaces this package's tests may use. They are created before the server
// starts, because one created later takes seconds to become usable. Each has an internal worker, even if unused.
// The environment variable TEST_NAMESPACES overrides the number for one run of the tests.
func namespaceCount() int {
	count := 16
	switch filepath.Base(os.Args[0]) {
	case "e2e.test", "starter.test":
		count = 32
	case "worker.test":
		count = 40
	case "bench.test":
		count = 96
	}
	if n, err := strconv.Atoi(os.Getenv("TEST_NAMESPACES")); err == nil {
		count = n
	}
	runs, _ := strconv.Atoi(flag.Lookup("test.count").Value.String())
	return count * max(runs, 1)
}

// temporalServer is the shared server and its unassigned namespaces.
type temporalServer struct {
	*temporal.Server
	mu   sync.Mutex
	free []string
}

// Temporal returns the address of a Temporal server that has Fairlead's search attributes, and a namespace that
// no other test of the package uses.
func Temporal(t testing.TB) (address, namespace string) {
	t.Helper()
	bin := Dir(t)
	s := shared.temporal.get(t, func() (*temporalServer, error) { return shared.startTemporal(bin) })
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.free) == 0 {
		t.Fatalf("all %d Temporal namespaces of the package's tests are used: raise namespaceCount of localtest", namespaceCount())
	}
	namespace, s.free = s.free[0], s.free[1:]
	t.Cleanup(func() { deleteSchedules(s.Address, namespace) })
	return s.Address, namespace
}

// deleteSchedules deletes the Schedules of a finished test, which would otherwise keep firing on the shared
// server. It ignores errors, because a remaining Schedule costs only CPU time.
func deleteSchedules(address, namespace string) {
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	c, err := client.DialContext(ctx, client.Options{HostPort: address, Namespace: namespace, Logger: log.NewStructuredLogger(Quiet())})
	if err != nil {
		return
	}
	defer c.Close()
	all, err := c.ScheduleClient().List(ctx, client.ScheduleListOptions{})
	for err == nil && all.HasNext() {
		var entry *client.ScheduleListEntry
		if entry, err = all.Next(); err == nil {
			err = c.ScheduleClient().GetHandle(ctx, entry.ID).Delete(ctx)
		}
	}
}

func (e *environment) startTemporal(bin string) (*temporalServer, error) {
	if err := controlplane.CheckPrograms(bin, temporal.ProgramIn(bin)); err != nil {
		return nil, err
	}
	free, err := ports.Reserve(1)
	if err != nil {
		return nil, err
	}
	group, dir, err := e.newGroup("temporal")
	if err != nil {
		return nil, err
	}
	s := &temporalServer{}
	for i := range namespaceCount() {
		s.free = append(s.free, fmt.Sprintf("test-%02d", i+1))
	}
	s.Server, err = temporal.Start(context.Background(), group, temporal.Options{
		Dir: dir, BinDir: bin, Port: free.Ports[0], Namespaces: s.free, Disposable: true,
	})
	return s, err
}
