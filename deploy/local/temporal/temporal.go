// Package temporal runs a Temporal development server and its Web UI as a child process.
package temporal

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"

	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/log"

	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/temporal/wire"
)

// Program is the file name of the server that is built from temporal/devserver. If it is missing, Start runs
// the official Temporal CLI instead.
const Program = "temporal-devserver"

const (
	childName    = "temporal"
	databaseFile = "temporal.db"
	host         = "127.0.0.1"
	// startTimeout matches that of the local Kubernetes control plane, which starts at the same time.
	startTimeout = 3 * time.Minute
	pollEvery    = 50 * time.Millisecond
)

// damagedDatabase matches the errors with which SQLite reports a damaged or emptied file.
var damagedDatabase = regexp.MustCompile(`database disk image is malformed|file is not a database|malformed database schema|no such table`)

// Options configures the server's state directory and ports.
type Options struct {
	// Dir holds the database.
	Dir string
	// BinDir contains the executable.
	BinDir string
	// Port of the gRPC frontend.
	Port int
	// UIPort of the Web UI; 0 for no UI.
	UIPort int
	// Namespaces are created in addition to "default".
	Namespaces []string
	// Disposable means that the database is not used again, so the server may be killed instead of shut down.
	Disposable bool
	// Private makes the server accept only clients that have Server.TLS. CLI cannot do that, and ignores it.
	Private bool
	// Progress, if set, receives start-up messages.
	Progress func(message string)
}

// Server is a running Temporal server.
type Server struct {
	// Address of the gRPC frontend.
	Address string
	// UI is the URL of the Web UI, empty without one.
	UI string
	// TLS is the configuration that a client of a private server needs. It is nil if the server accepts any client.
	TLS *tls.Config

	// stopUI is nil unless this process serves the UI.
	stopUI func()
}

// Start runs the server as a child of group and waits until it is ready. A server with a UI also needs Close.
func Start(ctx context.Context, group *child.Group, o Options) (_ *Server, err error) {
	if err := os.MkdirAll(o.Dir, 0o750); err != nil {
		return nil, fmt.Errorf("create directory of Temporal's database: %w", err)
	}
	ready := filepath.Join(o.Dir, "ready")
	if err := os.Remove(ready); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("remove the stale ready file: %w", err)
	}
	if o.Progress != nil {
		o.Progress("starting the Temporal server")
	}

	s := &Server{Address: address(o.Port)}
	if o.UIPort != 0 {
		s.UI = "http://" + address(o.UIPort)
	}

	// The CLI's own UI does not open in current browsers, so it moves to another port and serves only the API.
	if o.UIPort != 0 && ProgramIn(o.BinDir) == CLI {
		o.UIPort, s.stopUI, err = serveUI(o.UIPort)
		if err != nil {
			return nil, err
		}
	}

	defer func() {
		if err != nil {
			s.Close()
		}
	}()

	command := []string{filepath.Join(o.BinDir, Program), "--ready-file=" + ready}
	check := func(context.Context) error {
		_, err := os.Stat(ready)
		return err
	}
	if ProgramIn(o.BinDir) == CLI {
		command = o.cliCommand()
		check = s.cliReady
	} else if o.Private {
		file := filepath.Join(o.Dir, "tls.pem")
		if s.TLS, err = writeCredential(file); err != nil {
			return nil, fmt.Errorf("create Temporal's certificate: %w", err)
		}
		command = append(command, "--tls-file="+file)
	}
	sizing, err := o.sizingFlags()
	if err != nil {
		return nil, err
	}
	spec := child.Spec{Name: childName, Command: slices.Concat(command, o.flags(), sizing), Damage: damagedDatabase, Repair: o.setDatabaseAside, Check: s.check}
	spec.Env = []string{"GOGC=" + cmp.Or(os.Getenv("GOGC"), gcPercent)}
	if o.Disposable {
		spec.KeepsNothing, spec.Grace = true, time.Second
	}
	if _, err := group.Start(spec); err != nil {
		return nil, err
	}
	if err := waitReady(ctx, group, check); err != nil {
		return nil, err
	}

	return s, nil
}

// Close stops the UI, if this process serves it. The server itself stops with its group.
func (s *Server) Close() {
	if s.stopUI != nil {
		s.stopUI()
	}
}

// Reset restarts the server of group, whose database is in dir, with an empty database. The reason becomes part of its status.
func Reset(group *child.Group, dir, reason string) error {
	return group.Reset(childName, func() (string, error) {
		file := filepath.Join(dir, databaseFile)
		return reason, errors.Join(os.RemoveAll(file+"-wal"), os.RemoveAll(file+"-shm"), os.RemoveAll(file))
	})
}

// ProgramIn returns the name of the server that Start runs from dir: Program if it is there,
// and otherwise CLI.
func ProgramIn(dir string) string {
	if _, err := exec.LookPath(filepath.Join(dir, Program)); err == nil {
		return Program
	}
	return CLI
}

// check returns an error unless the frontend answers.
func (s *Server) check(ctx context.Context) error {
	c, err := s.dial(ctx)
	if err == nil {
		c.Close()
	}

	return err
}

// dial connects, and requests the server's system information.
func (s *Server) dial(ctx context.Context) (client.Client, error) {
	return client.DialContext(ctx, client.Options{
		HostPort: s.Address, Logger: log.NewStructuredLogger(slog.New(slog.DiscardHandler)),
		ConnectionOptions: client.ConnectionOptions{TLS: s.TLS, GetSystemInfoTimeout: startTimeout},
	})
}

// setDatabaseAside moves the database to the folder "damaged", replacing an earlier one. It holds only work in
// progress, which Fairlead starts again from the state in Kubernetes.
func (o Options) setDatabaseAside() (string, error) {
	aside := filepath.Join(o.Dir, "damaged")
	if err := errors.Join(os.RemoveAll(aside), os.Mkdir(aside, 0o700)); err != nil {
		return "", fmt.Errorf("set Temporal's damaged database aside: %w", err)
	}
	// The main file goes last, so that an interruption cannot leave a write-ahead log for a new database to replay.
	for _, name := range []string{databaseFile + "-wal", databaseFile + "-shm", databaseFile + "-journal", databaseFile} {
		if err := os.Rename(filepath.Join(o.Dir, name), filepath.Join(aside, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return "", fmt.Errorf("set Temporal's damaged database aside: %w", err)
		}
	}
	return "its damaged database was moved to " + aside, nil
}

// flags returns the flags that both Program and CLI accept.
func (o Options) flags() []string {
	line := []string{
		"--ip=" + host,
		"--port=" + strconv.Itoa(o.Port),
		"--db-filename=" + filepath.Join(o.Dir, databaseFile),
	}
	if o.UIPort == 0 {
		line = append(line, "--headless")
	} else {
		line = append(line, "--ui-port="+strconv.Itoa(o.UIPort))
	}
	for _, a := range wire.SearchAttributes() {
		line = append(line, "--search-attribute="+a.GetName()+"="+a.GetValueType().String())
	}
	for _, n := range o.Namespaces {
		line = append(line, "--namespace="+n)
	}
	return line
}

// waitReady polls until check succeeds, a child exits, ctx is done or startTimeout passes.
func waitReady(ctx context.Context, group *child.Group, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		err := check(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-group.Done():
			return group.Err()
		case <-ctx.Done():
			return fmt.Errorf("wait for the Temporal server to be ready: %w (last error: %w)", ctx.Err(), err)
		case <-tick.C:
		}
	}
}
