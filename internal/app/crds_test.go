package app

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/testutil/eventually"
)

// withoutField removes a field from the API server's responses, as if the installed CRD lacked it.
type withoutField struct {
	next  http.RoundTripper
	field *atomic.Pointer[string]
}

func (w withoutField) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := w.next.RoundTrip(r)

	field := w.field.Load()
	if err != nil || field == nil {
		return response, err
	}

	body, err := io.ReadAll(response.Body)
	_ = response.Body.Close()
	response.Body = io.NopCloser(bytes.NewReader(bytes.ReplaceAll(body, []byte(`"`+*field+`":`), []byte(`"other":`))))

	return response, err
}

func TestTheWorkerWaitsForCRDsThatAreTooOld(t *testing.T) {
	config := localtest.ControlPlane(t)
	live := localtest.Client(t, config)

	var lacks atomic.Pointer[string]

	// The account has no role.
	account := asAccount(t, live, config, localtest.Namespace(t, live, "crds"), "worker")
	account.Wrap(func(next http.RoundTripper) http.RoundTripper { return withoutField{next, &lacks} })
	check := &crdCheck{config: account, log: localtest.Quiet()}

	for _, field := range []string{"uncorrectable", "pins"} {
		lacks.Store(&field)

		// The API server publishes a schema shortly after its CRD is created.
		eventually.Within(t, "a CRD without "+field+" is too old", time.Minute, func() bool {
			tooOld, err := check.read(t.Context())

			return tooOld && err == nil
		})
	}

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	started := make(chan bool, 1)

	go func() { started <- check.await(ctx) }()

	eventually.Within(t, "the worker says what to do", time.Minute, func() bool { return strings.Contains(check.warning(), "-f deploy/crds") })

	if len(started) > 0 || check.ready(nil) == nil {
		t.Error("the worker has started or is ready, want it to wait")
	}

	lacks.Store(nil)

	if !<-started || check.ready(nil) != nil {
		t.Errorf("the worker still waits with the current CRDs: %s", check.warning())
	}
}
