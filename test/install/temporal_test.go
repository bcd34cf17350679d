//go:build verify

package install

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.temporal.io/api/workflowservice/v1"
	temporalclient "go.temporal.io/sdk/client"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/conn"
	"example.com/fairlead/temporal/wire"
)

func TestRunsWithoutTheOperatorService(t *testing.T) {
	t.Parallel()
	_, address := startEmptyTemporal(t)
	cert := issue(t, t.TempDir(), "temporal.test")
	in := newInstallation(t, append(cert.temporalEnv(restrictedFrontend(t, address, cert, "key")), "TEMPORAL_API_KEY=key\n")...)
	starter := in.controller("starter", "--leader-elect")
	awaitOK(t, http.DefaultClient, in.controller("worker").readyURL)
	unindexed := in.awaitReady(in.createProxy("unindexed"))
	awaitWorkflow(t, address, "TemporalScheduledById = 'sweep/"+in.namespace+"'")
	check(t, in.kube.Delete(t.Context(), unindexed))
	in.awaitDeleted(unindexed)

	command := regexp.MustCompile(`"command":"temporal ([^"]+)"`).FindStringSubmatch(starter.log())
	if command == nil {
		t.Fatal("the log has no command that registers the search attributes")
	}
	run(t, "temporal", append(strings.Fields(command[1]), "--address", address)...)
	awaitWorkflow(t, address, "KubeName IS NULL")
	pauseObjectSweep(t, address, "default") // the worker may not know the attributes yet
	starter.stop()                          // rather than wait for its next check
	starter.start()
	in.createProxy("indexed")
	awaitWorkflow(t, address, "KubeName = 'indexed' AND ProxyPhase = 'Ready'")
}

// startEmptyTemporal starts an in-memory server that has no search attributes.
func startEmptyTemporal(t *testing.T) (*daemon, string) {
	t.Helper()
	port := testutil.ReservePort(t)
	return startDaemon(t, "temporal", nil, localtest.Program(t, "temporal"), "server", "start-dev", "--headless", "--ip=127.0.0.1", "--port", port,
		"--dynamic-config-value=frontend.enableServerVersionCheck=false"), loopback(port)
}

func awaitWorkflow(t *testing.T, address, query string) {
	t.Helper()
	c, err := conn.Lazy(conn.Options{Address: address, Namespace: "default", Log: localtest.Quiet()})
	check(t, err)
	defer c.Close()
	eventually.Sees(t, "a workflow matches "+query, timeout, func() (bool, string) {
		found, err := c.CountWorkflow(t.Context(), &workflowservice.CountWorkflowExecutionsRequest{Query: query})
		return found.GetCount() > 0, fmt.Sprint(err)
	})
}

// pauseObjectSweep ensures that the starter, not a sweep, starts the workflow of the next Proxy.
func pauseObjectSweep(t *testing.T, address, namespace string) {
	t.Helper()
	c := localtest.DialTemporal(t, address, namespace)
	schedule := c.ScheduleClient().GetHandle(t.Context(), wire.SweepObjectsID)
	eventually.Within(t, "the object sweep is paused", timeout, func() bool {
		return schedule.Pause(t.Context(), temporalclient.SchedulePauseOptions{}) == nil
	})
	eventually.Within(t, "the last object sweep has finished", timeout, func() bool {
		d, err := schedule.Describe(t.Context())
		return err == nil && d.Info.NumActions > 0 && len(d.Info.RunningWorkflows) == 0
	})
}

// restrictedFrontend imitates Temporal Cloud in front of a real server: it requires a client
// certificate and an API key, and denies the operator and health services.
func restrictedFrontend(t *testing.T, backend string, cert certificate, apiKey string) (address string) {
	t.Helper()
	denied := status.Error(codes.PermissionDenied, "Request unauthorized.")
	server := grpc.NewServer(
		grpc.Creds(credentials.NewTLS(cert.config)),
		grpc.UnknownServiceHandler(func(any, grpc.ServerStream) error { return denied }),
		grpc.UnaryInterceptor(func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
			if !slices.Equal(metadata.ValueFromIncomingContext(ctx, "authorization"), []string{"Bearer " + apiKey}) {
				return nil, denied
			}
			return next(ctx, request)
		}))
	upstream, err := grpc.NewClient(backend, grpc.WithTransportCredentials(insecure.NewCredentials()))
	check(t, err)
	t.Cleanup(func() { _ = upstream.Close() })
	proxy, err := temporalclient.NewWorkflowServiceProxyServer(temporalclient.WorkflowServiceProxyOptions{Client: workflowservice.NewWorkflowServiceClient(upstream)})
	check(t, err)
	workflowservice.RegisterWorkflowServiceServer(server, proxy)
	listener, err := net.Listen("tcp", loopback("0"))
	check(t, err)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	return listener.Addr().String()
}
