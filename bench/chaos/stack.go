package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"k8s.io/client-go/rest"

	"example.com/fairlead/deploy"
	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/temporal"
	"example.com/fairlead/internal/pkg/ports"
)

// stopTimeout is how long the servers may take to stop.
const stopTimeout = time.Minute

// stack holds the servers. The API server and Temporal run in separate child.Groups, so that either can be killed
// and restarted while the other keeps running.
type stack struct {
	bin, dir string
	ports    *ports.Reservation

	api      *daemon
	kube     *controlplane.ControlPlane
	temporal *daemon
	address  string // Temporal's frontend
}

// daemon is a set of servers that restart together: the API server with etcd, or Temporal.
type daemon struct {
	dir   string
	group *child.Group
	// victim is the name of the child process that the crash method kills.
	victim string
	start  func(ctx context.Context, g *child.Group) error
}

func startStack(ctx context.Context, bin, dir string) (*stack, error) {
	s := &stack{bin: bin, dir: dir}
	if err := controlplane.CheckPrograms(bin, append(controlplane.Programs(), temporal.ProgramIn(bin))...); err != nil {
		return nil, err
	}
	var err error
	if s.ports, err = ports.Reserve(3); err != nil {
		return nil, err
	}
	s.api = &daemon{dir: filepath.Join(dir, "control-plane"), victim: "kube-apiserver", start: s.startAPI}
	s.temporal = &daemon{dir: filepath.Join(dir, "temporal"), victim: "temporal", start: s.startTemporal}
	if err := errors.Join(s.temporal.up(ctx), s.api.up(ctx)); err != nil {
		return nil, errors.Join(err, s.stop())
	}
	return s, controlplane.Apply(ctx, s.kube.Config, deploy.Files, "crds/*.yaml")
}

func (s *stack) startAPI(ctx context.Context, g *child.Group) error {
	var err error
	s.kube, err = controlplane.Start(ctx, g, controlplane.Options{Dir: s.api.dir, BinDir: s.bin, Port: s.ports.Ports[0], EtcdPort: s.ports.Ports[1]})
	return err
}

func (s *stack) startTemporal(ctx context.Context, g *child.Group) error {
	t, err := temporal.Start(ctx, g, temporal.Options{Dir: s.temporal.dir, BinDir: s.bin, Port: s.ports.Ports[2]})
	if err == nil {
		s.address = t.Address
	}
	return err
}

// rest returns administrator credentials for the API server.
func (s *stack) rest() *rest.Config { return rest.CopyConfig(s.kube.Config) }

// stop stops the servers.
func (s *stack) stop() error {
	defer s.ports.Release()
	return errors.Join(s.api.down(), s.temporal.down())
}

func (d *daemon) up(ctx context.Context) error {
	var err error
	if d.group, err = child.NewGroup(d.dir); err != nil {
		return err
	}
	return d.start(ctx, d.group)
}

func (d *daemon) down() error {
	if d.group == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	return d.group.Stop(ctx)
}

// crash kills the victim and stops the daemon's other processes. After downtime, it restarts them all with
// their existing data.
func (d *daemon) crash(ctx context.Context, downtime time.Duration) error {
	data, err := os.ReadFile(filepath.Join(d.dir, "run", d.victim+".json"))
	if err != nil {
		return fmt.Errorf("find the process of %s: %w", d.victim, err)
	}
	var victim struct{ PID int }
	if err := json.Unmarshal(data, &victim); err != nil {
		return fmt.Errorf("find the process of %s: %w", d.victim, err)
	}
	if err := syscall.Kill(-victim.PID, syscall.SIGKILL); err != nil {
		return fmt.Errorf("kill %s: %w", d.victim, err)
	}
	select {
	case <-d.group.Done():
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := d.down(); err != nil {
		return err
	}
	if err := sleep(ctx, downtime); err != nil {
		return err
	}
	return d.up(ctx)
}
