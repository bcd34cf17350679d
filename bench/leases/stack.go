package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"example.com/fairlead/deploy"
	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/postgres"
	"example.com/fairlead/internal/pkg/ports"
)

// stopTimeout is how long the servers may take to stop.
const stopTimeout = time.Minute

// stack holds the servers that the lease API's replicas depend on. There is always a Kubernetes API server with
// the Proxy objects. The test phase that uses PostgreSQL also needs a virtual network and the database. No faults
// are injected into these servers.
type stack struct {
	dir                         string
	kubeconfig, tokens, targets string
	// ports are for the Kubernetes API server, etcd, the replicas, the database and the gateways, in that order.
	ports   *ports.Reservation
	group   *child.Group
	network *network
	web     *web
}

func startStack(ctx context.Context, o options) (*stack, error) {
	programs := append(controlplane.Programs(), "fairlead")
	if err := controlplane.CheckPrograms(o.binDir, programs...); err != nil {
		return nil, err
	}
	s := &stack{dir: o.dir, kubeconfig: filepath.Join(o.dir, "kubeconfig"), tokens: filepath.Join(o.dir, "tokens.yaml"), targets: filepath.Join(o.dir, "targets.yaml")}
	var err error
	if s.ports, err = ports.Reserve(4 + gateways); err != nil {
		return nil, err
	}
	if err := s.start(ctx, o); err != nil {
		return nil, errors.Join(err, s.stop())
	}
	return s, nil
}

func (s *stack) start(ctx context.Context, o options) (err error) {
	if s.group, err = child.NewGroup(filepath.Join(o.dir, "servers")); err != nil {
		return err
	}
	address := ""
	if o.rounds > 0 {
		if s.network, err = createNetwork(ctx); err != nil {
			return err
		}
		address = s.network.host()
	}
	kube, err := controlplane.Start(ctx, s.group, controlplane.Options{
		Dir: filepath.Join(o.dir, "control-plane"), BinDir: o.binDir, Address: address, Port: s.ports.Ports[0], EtcdPort: s.ports.Ports[1],
	})
	if err != nil {
		return err
	}
	if err := controlplane.Apply(ctx, kube.Config, deploy.Files, "crds/*.yaml"); err != nil {
		return err
	}
	if s.web, err = startWeb(); err != nil {
		return err
	}
	if err := createFleet(ctx, kube.Config, eras(o), s.web.ports); err != nil {
		return err
	}
	return errors.Join(kube.WriteKubeconfig(s.kubeconfig, controlplane.Admin), writeTokens(s.tokens, crawlers), os.WriteFile(s.targets, []byte(targetsFile), 0o600))
}

// eras returns the number of eras to create proxies for. An era is a stretch of the test with eraFaults faults,
// and has its own proxies for the linearizability check. The result covers the longer of the test's two phases:
// the bbolt phase with o.kills faults, or the PostgreSQL phase with o.rounds rounds of leaderFaults.
func eras(o options) int { return max(o.kills, o.rounds*len(leaderFaults))/eraFaults + 1 }

// startPostgres starts the database and returns the path of a file that holds its connection string.
func (s *stack) startPostgres(ctx context.Context) (file string, err error) {
	// The server runs as another user, which must be able to traverse the directory.
	if err := os.Chmod(s.dir, 0o711); err != nil { // #nosec G302 -- other users can traverse it but not list it
		return "", fmt.Errorf("open the run's directory to PostgreSQL: %w", err)
	}
	server, err := postgres.Start(ctx, s.group, postgres.Options{
		Dir: filepath.Join(s.dir, "postgres"), Port: s.ports.Ports[3], Addresses: []string{s.network.host()},
	})
	if err != nil {
		return "", err
	}
	const database = "leases"
	if err := server.CreateDatabase(ctx, database); err != nil {
		return "", err
	}
	file = filepath.Join(s.dir, "postgres.txt")
	if err := os.WriteFile(file, []byte(server.DSNAt(s.network.host(), database)), 0o600); err != nil {
		return "", fmt.Errorf("write the connection string: %w", err)
	}
	return file, nil
}

// stop stops the servers and removes the network.
func (s *stack) stop() error {
	defer s.ports.Release()
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	var errs []error
	if s.group != nil {
		errs = append(errs, s.group.Stop(ctx))
	}
	if s.web != nil {
		errs = append(errs, s.web.stop())
	}
	if s.network != nil {
		errs = append(errs, s.network.remove(ctx))
	}
	return errors.Join(errs...)
}
