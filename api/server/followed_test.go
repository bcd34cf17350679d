package server_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestASlowClusterIsUnreachableOnlyIfItsProbeFailed(t *testing.T) {
	var reads atomic.Int32

	// The probe fails at once, so that the test need not wait for its timeout.
	hanging := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("addon") {
			w.WriteHeader(http.StatusGatewayTimeout)
			return
		}

		reads.Add(1)
		<-r.Context().Done()
	}))
	t.Cleanup(hanging.Close)

	i := newInstallation(t, "", "")
	i.list([]addons.FollowedCluster{{Name: "staging", URL: hanging.URL}})

	if got := i.view("?wait=false").Unreachable(); len(got) != 0 || reads.Load() != 0 {
		t.Fatalf("warnings = %+v after %d requests, want neither before the first probe", got, reads.Load())
	}

	var probing sync.WaitGroup

	ctx, cancel := context.WithCancel(t.Context())
	probing.Go(func() { i.handler.ProbeFollowed(ctx) })
	t.Cleanup(probing.Wait)

	defer cancel()

	eventually.Until(t, "the failed probe is reported", func() bool { return len(i.view("?wait=false").Unreachable()) == 1 })

	if got := i.view("?peers=false").Unreachable(); len(got) != 1 {
		t.Errorf("warnings for status = %+v, want one", got)
	}
}
