// Package postgres runs a PostgreSQL server as a child process.
package postgres

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"example.com/fairlead/deploy/local/child"
)

const (
	childName = "postgres"
	// role is the name of the database superuser. Its password is generated.
	role = "fairlead"
	// maintenanceDatabase is a database that always exists.
	maintenanceDatabase = "postgres"

	loopback = "127.0.0.1"

	startTimeout = time.Minute
	pingTimeout  = 2 * time.Second
	pollEvery    = 20 * time.Millisecond
	// grace is how long the server may wait for its clients to disconnect during a shutdown. It is then killed,
	// which loses no committed data.
	grace = 5 * time.Second
)

// Options configures the server's state directory and addresses.
type Options struct {
	// Dir holds the data and the password. When this process runs as root, the server runs as the user
	// postgres, which needs access to Dir.
	Dir string
	// Port is the TCP port to listen on.
	Port int
	// Addresses to listen on in addition to 127.0.0.1.
	Addresses []string
	// Fsync makes writes survive a power failure. Tests leave it off: committed data survives a killed server
	// either way.
	Fsync bool
	// Progress, if set, receives start-up messages.
	Progress func(message string)
}

// Server is a running PostgreSQL server.
type Server struct {
	port     int
	password string
	process  *child.Process
}

// Start runs the server as a child of group and waits until it accepts connections. The directory can be reused
// after a shutdown or a crash.
func Start(ctx context.Context, group *child.Group, o Options) (*Server, error) {
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	bin, err := findBinDir()
	if err != nil {
		return nil, err
	}
	who, err := chooseAccount()
	if err != nil {
		return nil, err
	}
	if err := ensureData(ctx, bin, who, o); err != nil {
		return nil, err
	}
	s := &Server{port: o.Port}
	if s.password, err = readPassword(o.Dir); err != nil {
		return nil, err
	}
	if err := waitDetached(ctx, o.dataDir()); err != nil {
		return nil, err
	}
	o.Progress("starting PostgreSQL")
	s.process, err = group.Start(child.Spec{
		Name: childName, Command: who.command(o.command(bin)...), Grace: grace, KeepsNothing: true,
	})
	if err != nil {
		return nil, err
	}
	return s, s.waitReady(ctx, group)
}

func (o Options) dataDir() string { return filepath.Join(o.Dir, "data") }

func (o Options) command(bin string) []string {
	fsync := "off"
	if o.Fsync {
		fsync = "on"
	}
	return []string{
		filepath.Join(bin, "postgres"), "-D", o.dataDir(),
		"-c", "listen_addresses=" + strings.Join(append([]string{loopback}, o.Addresses...), ","),
		"-c", "port=" + strconv.Itoa(o.Port),
		"-c", "unix_socket_directories=",
		"-c", "fsync=" + fsync,
		// With the default type, a killed server leaks files in /dev/shm.
		"-c", "dynamic_shared_memory_type=mmap",
	}
}

// DSN returns the connection string for a database, including the password.
func (s *Server) DSN(database string) string { return s.DSNAt(loopback, database) }

// DSNAt is like DSN, for clients that reach the server at another address.
func (s *Server) DSNAt(address, database string) string {
	u := url.URL{
		Scheme:   "postgres",
		User:     url.UserPassword(role, s.password),
		Host:     net.JoinHostPort(address, strconv.Itoa(s.port)),
		Path:     "/" + database,
		RawQuery: "sslmode=disable",
	}
	return u.String()
}

// PID returns the process ID of the postmaster, PostgreSQL's main process. Client sessions run in separate child
// processes.
func (s *Server) PID() int { return s.process.PID() }

// CreateDatabase creates an empty database.
func (s *Server) CreateDatabase(ctx context.Context, name string) error {
	return s.execStatement(ctx, "CREATE DATABASE "+pgx.Identifier{name}.Sanitize())
}

// DropDatabase drops a database and terminates its sessions.
func (s *Server) DropDatabase(ctx context.Context, name string) error {
	return s.execStatement(ctx, "DROP DATABASE "+pgx.Identifier{name}.Sanitize()+" WITH (FORCE)")
}

func (s *Server) execStatement(ctx context.Context, statement string) error {
	conn, err := pgx.Connect(ctx, s.DSN(maintenanceDatabase))
	if err != nil {
		return fmt.Errorf("connect to the local PostgreSQL: %w", err)
	}
	defer func() { _ = conn.Close(ctx) }() // a failure to close does not affect the completed statement
	if _, err := conn.Exec(ctx, statement); err != nil {
		return fmt.Errorf("%s: %w", statement, err)
	}
	return nil
}

// waitReady waits until the server accepts connections. After a kill, that includes WAL recovery.
func (s *Server) waitReady(ctx context.Context, group *child.Group) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		err := s.ping(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-group.Done():
			return group.Err()
		case <-ctx.Done():
			return fmt.Errorf("wait for PostgreSQL to be ready: %w", err)
		case <-tick.C:
		}
	}
}

// ping connects once. It has a timeout because another process on the port might never respond.
func (s *Server) ping(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	conn, err := pgx.Connect(ctx, s.DSN(maintenanceDatabase))
	if err != nil {
		return fmt.Errorf("connect to the local PostgreSQL: %w", err)
	}
	return conn.Close(ctx)
}
