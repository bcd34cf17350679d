// Command sharedcluster runs a command, such as go test, while one API server is available to all of its packages:
//
//	sharedcluster COMMAND ARG...
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"

	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/testcluster"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "sharedcluster:", err)
		os.Exit(1)
	}
}

func run(command []string) (err error) {
	if len(command) == 0 {
		return errors.New("usage: sharedcluster COMMAND [ARG]")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir, err := os.MkdirTemp("", "fairlead-test-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	group, err := child.NewGroup(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, group.Stop(context.WithoutCancel(ctx))) }()

	cluster, err := testcluster.Start(ctx, group, dir, os.Getenv("FAIRLEAD_BIN"))
	if err != nil {
		return err
	}
	kubeconfig := filepath.Join(dir, "kubeconfig")
	if err := cluster.WriteKubeconfig(kubeconfig, controlplane.Admin); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, command[0], command[1:]...) // #nosec G204 G702 -- the caller's command
	cmd.Env = append(os.Environ(), testcluster.KubeconfigEnv+"="+kubeconfig)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd.Run()
}
