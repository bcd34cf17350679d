package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"sync"
	"time"

	temporalclient "go.temporal.io/sdk/client"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"example.com/fairlead/bench/internal/harness"
	"example.com/fairlead/temporal/conn"
)

func slotName(i int) string { return fmt.Sprintf("slot-%02d", i) }

// slot is a separate Fairlead installation on the shared servers, with its own worker, starter and Temporal
// namespace. The worker and the starter each reach the API server through a reverse proxy, called a gate. A slot
// runs one lifecycle (an add-on from install to uninstall) at a time.
type slot struct {
	*run

	name     string
	gate     *gate
	programs sync.WaitGroup
	servers  []*http.Server
	temporal temporalclient.Client
}

func (r *run) openSlot(ctx context.Context, i int) (*slot, error) {
	s := &slot{run: r, name: slotName(i)}
	worker := s.program("worker", "--cache-dir", filepath.Join(s.dir, s.name+"-cache"))
	starter := s.program("starter", "--addon-sweep-interval", "1h")
	s.gate = &gate{slot: s.name, kill: worker.Kill, now: time.Now}
	if err := errors.Join(s.route(worker, s.gate), s.route(starter, &gate{slot: s.name, now: time.Now})); err != nil {
		return nil, errors.Join(err, s.close())
	}
	var err error
	if s.temporal, err = conn.Dial(ctx, conn.Options{Address: r.stack.address, Namespace: s.name, Log: r.log}); err != nil {
		return nil, errors.Join(err, s.close())
	}

	for component, p := range map[string]*harness.Program{"worker": worker, "starter": starter} {
		pauses := harness.NewDice(s.seed, s.name, component)
		s.programs.Go(func() { p.Supervise(ctx, func() time.Duration { return pauses.Between(0, time.Second) }) })
	}
	return s, nil
}

// program configures a Fairlead component for this slot. An exit without a kill stops the run.
func (s *slot) program(component string, more ...string) *harness.Program {
	return &harness.Program{
		Name: s.name + "-" + component, Log: filepath.Join(s.dir, s.name+"-"+component+".log"), OnExit: s.stop,
		Command: append([]string{
			filepath.Join(s.binDir, "fairlead"), component, "--only", "addons",
			"--temporal-address", s.stack.address, "--temporal-namespace", s.name,
		}, more...),
	}
}

// route starts the gate g, and gives the program p a kubeconfig that points to that gate.
func (s *slot) route(p *harness.Program, g *gate) error {
	gateURL, server, err := s.stack.startGate(g)
	if err != nil {
		return err
	}
	s.servers = append(s.servers, server)
	c := clientcmdapi.NewConfig()
	c.Clusters[s.name] = &clientcmdapi.Cluster{Server: gateURL}
	c.Contexts[s.name] = &clientcmdapi.Context{Cluster: s.name}
	c.CurrentContext = s.name
	file := filepath.Join(s.dir, p.Name+".kubeconfig")
	if err := clientcmd.WriteToFile(*c, file); err != nil {
		return fmt.Errorf("write the kubeconfig of %s: %w", p.Name, err)
	}
	p.Command = append(p.Command, "--kubeconfig", file)
	return nil
}

// close waits for the programs to exit and closes the gates. The caller must first cancel the context that it
// passed to openSlot, which stops the programs.
func (s *slot) close() error {
	s.programs.Wait()
	var errs []error
	for _, server := range s.servers {
		errs = append(errs, server.Close())
	}
	if s.temporal != nil {
		s.temporal.Close()
	}
	return errors.Join(errs...)
}
