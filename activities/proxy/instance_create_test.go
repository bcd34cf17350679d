package proxy_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/converter"
	"go.temporal.io/sdk/testsuite"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/accessrecord"
	"example.com/fairlead/activities/provider/squid"
	"example.com/fairlead/activities/proxy"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

type storedProxy struct {
	client.Client
	proxy *crawl.Proxy
}

func (s storedProxy) Get(_ context.Context, _ client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	s.proxy.DeepCopyInto(into.(*crawl.Proxy))
	return nil
}

func (s storedProxy) Patch(_ context.Context, patched client.Object, _ client.Patch, _ ...client.PatchOption) error {
	s.proxy.Annotations = patched.GetAnnotations()

	return nil
}

// uploader uses no provider-specific field and reports progress.
type uploader struct{ provider.Provider }

func (uploader) UsedFields() []provider.Field { return nil }

func (uploader) Prepare(ctx context.Context, _ provider.Request) error {
	provider.ReportProgress(ctx, "1 of 2 MiB")
	return nil
}

func (uploader) Create(_ context.Context, req provider.Request) (provider.Instance, error) {
	return provider.Instance{Hash: req.Hash}, nil
}

// planned returns activities for a Proxy whose instance is about to be created, the status record of that
// instance, and the input for Create. The hash includes a field that the provider ignores, as in release 0.1.0.
func planned(t *testing.T) (*proxy.Instances, *crawl.InstanceRecord, wire.InstanceInput) {
	p := &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{UID: "u1"}, Spec: crawl.ProxySpec{GCP: &crawl.GCPSettings{Spot: true}}}
	hash, err := provider.Hash("u1", &p.Spec, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	e := wire.Entry{Name: provider.InstanceName("u1"), Hash: hash, AttemptUntil: time.Now().Add(time.Hour)}
	p.Status = crawl.ProxyStatus{Sequence: 1, Instances: []crawl.InstanceRecord{{Name: e.Name, Hash: hash, AttemptUntil: &metav1.Time{Time: e.AttemptUntil}}}}

	return &proxy.Instances{Client: storedProxy{proxy: p}, Provider: uploader{}}, p.Status.Current(), wire.InstanceInput{Proxy: wire.ProxyRef{UID: "u1"}, Entry: e}
}

func TestUpgradeKeepsAHashWithIgnoredFields(t *testing.T) {
	a, _, in := planned(t)
	if seen, err := callAfter(t, a.Create, in, time.Time{}); err != nil || seen.Hash != in.Entry.Hash {
		t.Errorf("got %+v, %v; want hash %s", seen, err, in.Entry.Hash)
	}
}

// squidBackend has the given allowDestinations. getErr is the result of Get.
type squidBackend struct {
	uploader
	allowed string
	getErr  error
}

func (b squidBackend) Access() squid.Access {
	return squid.Access{AllowDestinations: []string{b.allowed}}
}

func (b squidBackend) Get(context.Context, provider.ID) (provider.Instance, error) {
	return provider.Instance{}, b.getErr
}

func TestCreateRecordsTheListsOfANewInstanceOnly(t *testing.T) {
	a, _, in := planned(t)

	for _, step := range []struct {
		backend squidBackend
		want    string
	}{
		{squidBackend{allowed: "10.0.0.1", getErr: provider.ErrNotFound}, "10.0.0.1"},
		{squidBackend{allowed: "10.0.0.2", getErr: provider.ErrNotFound}, "10.0.0.2"}, // the first attempt had failed
		{squidBackend{allowed: "10.0.0.3"}, "10.0.0.2"},
	} {
		a.Provider = step.backend
		_, err := callAfter(t, a.Create, in, time.Time{})

		record, _ := accessrecord.Read(a.Client.(storedProxy).proxy, in.Entry.Incarnation)
		if err != nil || !slices.Equal(record.AllowDestinations, []string{step.want}) {
			t.Errorf("with %+v: record = %+v, %v; want %s", step.backend, record, err, step.want)
		}
	}
}

func TestCreateRequiresAnOpenLedgerEntry(t *testing.T) {
	for name, change := range map[string]func(*crawl.InstanceRecord){
		"closed": func(r *crawl.InstanceRecord) { r.AttemptUntil = nil },
		"moved":  func(r *crawl.InstanceRecord) { r.Place = "other" },
	} {
		a, record, in := planned(t)
		change(record)
		if _, err := callAfter(t, a.Create, in, time.Time{}); !errors.Is(err, outcome.ErrSuperseded) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestPrepareHeartbeatsItsProgress(t *testing.T) {
	a, _, in := planned(t)
	var suite testsuite.WorkflowTestSuite
	env := suite.NewTestActivityEnvironment()
	var progress string
	env.SetOnActivityHeartbeatListener(func(_ *activity.Info, details converter.EncodedValues) {
		if err := details.Get(&progress); err != nil {
			t.Error(err)
		}
	})
	env.RegisterActivity(a.Prepare)
	if _, err := env.ExecuteActivity(a.Prepare, in); err != nil || progress != "1 of 2 MiB" {
		t.Errorf("progress %q, error %v", progress, err)
	}
}

type slowDeleter struct {
	provider.Provider
	timeout time.Duration
}

func (d *slowDeleter) Delete(ctx context.Context, _ provider.ID) error {
	deadline, _ := ctx.Deadline()
	d.timeout = time.Until(deadline)
	return provider.ErrBusy
}

func TestSlowDeleteReturnsBeforeTheActivityTimesOut(t *testing.T) {
	p := &slowDeleter{}
	if _, err := call(t, (&proxy.Instances{Provider: p}).Delete, wire.Entry{}); !errors.Is(err, provider.ErrBusy) || p.timeout > wire.CreateAttempt-time.Second {
		t.Errorf("Delete = %v with a timeout of %s", err, p.timeout)
	}
}
