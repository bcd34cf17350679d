//go:build soak

package install

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"go.temporal.io/api/workflowservice/v1"
	temporalclient "go.temporal.io/sdk/client"
	"google.golang.org/protobuf/types/known/durationpb"

	fairlead "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/deploy/local/postgres"
	"example.com/fairlead/deploy/local/postgres/postgrestest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// Each round creates a batch of Proxies and deletes the previous batch. While both are in
// progress it restarts the next replica. One leased Proxy per round lives until the end.
func TestSoakRollingRestartLosesNothing(t *testing.T) {
	rounds := testutil.PickSize(6, 10) // there are six replicas
	batch := testutil.PickSize(3, 10)
	in, replicas, api := startReplicated(t)
	var previous, retained []*crawl.Proxy
	var held []*fairlead.Lease
	for round := range rounds {
		var current []*crawl.Proxy
		for i := range batch {
			current = append(current, in.createProxy(fmt.Sprintf("p%d-%d", round, i)))
		}
		in.deleteAll(previous)
		in.awaitReady(current[0])
		replicas[round%len(replicas)]()
		for i, p := range current {
			if incarnation := in.awaitReady(p).Status.Current().Incarnation; incarnation != 1 {
				t.Errorf("Proxy %s is on instance %d, want its first", p.Name, incarnation)
			}
			lease, err := api.Acquire(t.Context(), fairlead.Request{Selector: p.Spec.Attributes, TTL: time.Hour, Wait: 30 * time.Second})
			check(t, err)
			lease.Detach()
			in.checkUsable(api, lease)
			if i == 0 {
				held = append(held, lease)
			} else {
				check(t, api.Release(t.Context(), lease.ID()))
			}
		}
		for _, p := range previous {
			in.awaitDeleted(p)
		}
		retained, previous = append(retained, current[0]), current[1:]
	}

	listed, err := api.List(t.Context())
	check(t, err)
	if len(listed) != rounds {
		t.Errorf("%d leases are active, want %d", len(listed), rounds)
	}
	for _, lease := range held {
		in.checkUsable(api, lease)
		check(t, api.Release(t.Context(), lease.ID()))
	}
	remaining := slices.Concat(retained, previous)
	in.checkInstances(len(remaining))
	in.deleteAll(remaining)
	for _, p := range remaining {
		in.awaitDeleted(p)
	}
	in.checkInstances(0)
}

func (in *installation) deleteAll(proxies []*crawl.Proxy) {
	for _, p := range proxies {
		check(in.t, in.kube.Delete(in.t.Context(), p))
	}
}

func (in *installation) checkUsable(api *fairlead.Client, lease *fairlead.Lease) {
	_, err := api.Renew(in.t.Context(), lease.ID(), time.Hour)
	check(in.t, err)
	proxied := &http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(lease.Proxy().URL()), DisableKeepAlives: true}}
	if code, body := get(proxied, in.target); code != http.StatusOK {
		in.t.Errorf("request through %s: %d %s", lease, code, body)
	}
}

func (in *installation) checkInstances(want int) {
	records, err := filepath.Glob(filepath.Join(in.stateDir, "*", "instance.json"))
	check(in.t, err)
	if len(records) != want {
		in.t.Errorf("the provider has %d instances, want %d", len(records), want)
	}
}

// startReplicated starts two replicas of each component, and returns a function per replica
// that restarts it and waits until it is ready.
func startReplicated(t *testing.T) (in *installation, restarts []func(), api *fairlead.Client) {
	database := postgrestest.Start(t, postgres.Options{})
	cert := issue(t, t.TempDir(), "localhost")
	in = newInstallation(t, append(startSecureTemporal(t, database), "SSL_CERT_DIR="+cert.dir)...)
	dsn, token := tempFile(t, database.DSN("postgres")), tempFile(t, apiToken)
	var apiURL string
	for range 2 {
		port := testutil.ReservePort(t)
		apiURL = "https://localhost:" + port
		for _, c := range []component{
			in.api(loopback(port), cert, "--leases-postgres", dsn, "--leases-leader-lease=10s",
				"--advertise-url=https://"+loopback(port), "--tls-peer-name=localhost"),
			in.controller("worker", "--api-url", apiURL, "--api-token-file", token),
			in.controller("starter", "--leader-elect"),
		} {
			awaitOK(t, cert.client(), c.readyURL)
			restarts = append(restarts, func() {
				c.stop()
				c.start()
				awaitOK(t, cert.client(), c.readyURL)
			})
		}
	}
	api, err := fairlead.New(fairlead.Options{URL: apiURL, Token: apiToken, HTTPClient: cert.client()})
	check(t, err)
	return in, restarts, api
}

// startSecureTemporal runs the production server on PostgreSQL with mTLS, and returns the
// environment of its clients.
func startSecureTemporal(t *testing.T, database *postgrestest.Own) []string {
	createTemporalSchema(t, database, "temporal", "Version")
	createTemporalSchema(t, database, "visibility", "VisibilityVersion")
	pg, err := pgx.ParseConfig(database.DSN("postgres"))
	check(t, err)
	cert := issue(t, t.TempDir(), "temporal.test")
	port := testutil.ReservePort(t)
	config := os.Expand(readFile(t, "testdata/temporal.yaml"), func(name string) string {
		if name == "PORT" {
			return testutil.ReservePort(t)
		}
		return map[string]string{
			"CERT": cert.certFile(), "KEY": cert.keyFile(), "FRONTEND": port,
			"POSTGRES": fmt.Sprintf("pluginName: postgres12_pgx, connectProtocol: tcp, connectAddr: %q, user: %q, password: %q, maxConns: 4, maxIdleConns: 4",
				net.JoinHostPort(pg.Host, fmt.Sprint(pg.Port)), pg.User, pg.Password),
		}[name]
	})
	server := startDaemon(t, "temporal", nil, localtest.Program(t, "temporal-server"), "--config-file", tempFile(t, config), "--allow-no-auth", "start")
	namespaces, err := temporalclient.NewNamespaceClient(temporalclient.Options{HostPort: loopback(port), ConnectionOptions: temporalclient.ConnectionOptions{TLS: cert.config}})
	check(t, err)
	defer namespaces.Close()
	eventually.Sees(t, "the Temporal namespace is registered", timeout, func() (bool, string) {
		check(t, server.group.Err())
		err := namespaces.Register(t.Context(), &workflowservice.RegisterNamespaceRequest{Namespace: "default", WorkflowExecutionRetentionPeriod: durationpb.New(24 * time.Hour)})
		return err == nil, fmt.Sprint(err)
	})
	return cert.temporalEnv(loopback(port))
}

// createTemporalSchema applies a schema from the server's module and records its version.
func createTemporalSchema(t *testing.T, database *postgrestest.Own, name, versionConstant string) {
	module := strings.TrimSpace(run(t, "go", "-C", "../../temporal/devserver", "list", "-f", "{{.Dir}}", "go.temporal.io/server/schema/postgresql/v12"))
	version := regexp.MustCompile(`const ` + versionConstant + ` = "(.+)"`).FindStringSubmatch(readFile(t, module+"/version.go"))[1]
	check(t, database.CreateDatabase(t.Context(), name))
	session, err := pgx.Connect(t.Context(), database.DSN(name))
	check(t, err)
	defer func() { _ = session.Close(context.Background()) }()
	_, err = session.Exec(t.Context(), readFile(t, filepath.Join(module, name, "schema.sql"))+
		fmt.Sprintf(";CREATE TABLE schema_version AS SELECT 0 AS version_partition, '%s' AS db_name, '%s' AS curr_version", name, version))
	check(t, err)
}
