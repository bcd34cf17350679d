package conn_test

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/types/known/emptypb"

	"example.com/fairlead/temporal/conn"
)

func TestWritesFailUntilOneSucceeds(t *testing.T) {
	const signal = "SignalWithStartWorkflowExecution"

	synctest.Test(t, func(t *testing.T) {
		answers := make(chan codes.Code, 1)
		listener := bufconn.Listen(1 << 10)
		server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
			if code := <-answers; code != codes.OK {
				return status.Error(code, "database or disk is full")
			}

			return stream.SendMsg(&emptypb.Empty{})
		}))

		go func() { _ = server.Serve(listener) }() // it ends with Stop
		defer server.Stop()

		var writes conn.Writes

		client, err := grpc.NewClient("passthrough:///temporal", grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithUnaryInterceptor(writes.Intercept),
			grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }))
		if err != nil {
			t.Fatal(err)
		}

		defer func() { _ = client.Close() }()

		for _, step := range []struct {
			name, method string
			after        time.Duration
			answer       codes.Code
			failing      bool
		}{
			{name: "one failure", method: signal, answer: codes.DeadlineExceeded},
			{name: "a busy workflow", method: signal, after: 15 * time.Second, answer: codes.ResourceExhausted},
			{name: "a later failure", method: signal, answer: codes.Unavailable, failing: true},
			{name: "a read", method: "DescribeNamespace", failing: true},
			{name: "a missing workflow", method: "SignalWorkflowExecution", answer: codes.NotFound, failing: true},
			{name: "a success", method: signal},
			{name: "a new failure", method: signal, answer: codes.DeadlineExceeded},
			{name: "its retry", method: signal, after: 15 * time.Second, answer: codes.DeadlineExceeded, failing: true},
			{name: "no retry", method: "DescribeNamespace", after: 3 * time.Minute},
			{name: "an unrelated failure", method: signal, answer: codes.Unavailable},
			{name: "another retry", method: signal, after: 15 * time.Second, answer: codes.Unavailable, failing: true},
			{name: "a whole outage", method: "DescribeNamespace", answer: codes.Unavailable},
		} {
			time.Sleep(step.after)

			answers <- step.answer
			_ = client.Invoke(t.Context(), "/WorkflowService/"+step.method, &emptypb.Empty{}, &emptypb.Empty{}) // it returns the answer

			if err := writes.Err(); errors.Is(err, conn.ErrWritesFail) != step.failing {
				t.Errorf("after %s: error = %v, want failing = %t", step.name, err, step.failing)
			}
		}
	})
}
