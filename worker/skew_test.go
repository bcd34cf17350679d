package worker_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.temporal.io/api/workflowservice/v1"
	"go.temporal.io/sdk/activity"
	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/process"
	addons "example.com/fairlead/api/addons/v1alpha1"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

func TestAProxyIsCreatedWithinItsFenceDespiteClockSkew(t *testing.T) {
	t.Parallel()

	for _, ahead := range []time.Duration{70 * time.Second, -10 * time.Minute} {
		t.Run(fmt.Sprint(ahead), func(t *testing.T) {
			t.Parallel()

			var calls atomic.Int32

			f := newSkewedFleet(t, ahead, nil, func(ctx context.Context) {
				calls.Add(1)

				// The workflow assumes that a lost attempt has ended after this long.
				if deadline, _ := ctx.Deadline(); time.Until(deadline) > wire.CreateAttempt {
					t.Errorf("Create may run for %s, want at most %s", time.Until(deadline), wire.CreateAttempt)
				}
			})

			p := f.add("skewed", crawl.ProxySpec{})
			f.await(p, "Ready")

			if calls.Load() == 0 {
				t.Error("the proxy is Ready without a call of Create")
			}
		})
	}
}

// By its timestamps, a task that waited while the worker was frozen looks like one of a worker whose clock is ahead.
func TestALateTaskCreatesNothing(t *testing.T) {
	t.Parallel()

	giveUpFirstCreate := func(ctx context.Context, service workflowservice.WorkflowServiceClient, task *workflowservice.PollActivityTaskQueueResponse) {
		if task.GetActivityType().GetName() != wire.ActivityCreate || task.GetAttempt() != 1 {
			return
		}

		failure := temporal.GetDefaultFailureConverter().ErrorToFailure(errors.New("timed out"))

		request := &workflowservice.RespondActivityTaskFailedRequest{TaskToken: task.GetTaskToken(), Failure: failure}
		if _, err := service.RespondActivityTaskFailed(ctx, request); err != nil {
			t.Error(err)
		}
	}

	f := newSkewedFleet(t, 40*time.Second, giveUpFirstCreate, func(ctx context.Context) {
		if activity.GetInfo(ctx).Attempt == 1 {
			t.Error("the provider was called for an attempt that Temporal had given up")
		}
	})
	f.await(f.add("late", crawl.ProxySpec{}), "Ready")
}

func TestClockSkewDoesNotShortenAHooksTimeout(t *testing.T) {
	t.Parallel()

	w := newAddonWorld(t, withSkew(70*time.Second, nil))
	read := make(chan struct{}, 100)

	w.before = func(r *http.Request) {
		if r.URL.Query().Get("watch") == "true" && strings.HasSuffix(r.URL.Path, "/jobs") {
			read <- struct{}{}
		}
	}
	w.run()

	o := w.create(job("migrate", "pre-install")+configMapManifest("shop", "red"), func(o *addons.Addon) { o.Spec.HookTimeout = 60 })

	eventually.Until(t, "the worker waits for the hook", func() bool { return len(read) > 0 })
	w.completeJob(o, "migrate")
	w.await(o, "it is synced", synced)
}

// onTask is called before the worker receives an activity task.
type onTask func(context.Context, workflowservice.WorkflowServiceClient, *workflowservice.PollActivityTaskQueueResponse)

// withSkew puts a client's clock ahead of Temporal's, by setting back each time that Temporal reports.
func withSkew(ahead time.Duration, received onTask) func(*temporalclient.Options) {
	intercept := func(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
		if err := invoke(ctx, method, request, reply, conn, options...); err != nil {
			return err
		}

		if task, ok := reply.(*workflowservice.PollActivityTaskQueueResponse); ok && received != nil {
			received(ctx, workflowservice.NewWorkflowServiceClient(conn), task)
		}

		return shiftTimestamps(reply.(proto.Message), -ahead)
	}

	return func(o *temporalclient.Options) {
		o.ConnectionOptions.DialOptions = []grpc.DialOption{grpc.WithChainUnaryInterceptor(intercept)}
	}
}

func newSkewedFleet(t *testing.T, ahead time.Duration, received onTask, creating func(context.Context)) *fleet {
	t.Helper()

	w := newWorld(t, withSkew(ahead, received))
	build := process.Builder(process.Options{ClusterID: w.cluster, Command: []string{os.Args[0], asProxy}})

	return newFleet(w, func(name string, settings json.RawMessage) (provider.Provider, error) {
		p, err := build(name, settings)

		return &observedProvider{Provider: p, creating: creating}, err
	}, fmt.Sprintf("{stateDir: %q}", w.stateDir))
}

func shiftTimestamps(m proto.Message, by time.Duration) error {
	return protorange.Range(m.ProtoReflect(), func(path protopath.Values) error {
		if nested, ok := path.Index(-1).Value.Interface().(protoreflect.Message); ok {
			if stamp, ok := nested.Interface().(*timestamppb.Timestamp); ok {
				stamp.Seconds += int64(by / time.Second)
			}
		}

		return nil
	})
}

// observedProvider calls creating before each Create.
type observedProvider struct {
	provider.Provider

	creating func(context.Context)
}

func (p *observedProvider) Create(ctx context.Context, request provider.Request) (provider.Instance, error) {
	p.creating(ctx)

	return p.Provider.Create(ctx, request)
}
