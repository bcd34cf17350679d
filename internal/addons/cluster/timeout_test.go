package cluster_test

import (
	"errors"
	"net/http"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"example.com/fairlead/internal/addons/cluster"
)

// deadlineRecorder fails every request, and records whether each one had a deadline.
type deadlineRecorder struct{ hadDeadline []bool }

func (d *deadlineRecorder) RoundTrip(r *http.Request) (*http.Response, error) {
	_, ok := r.Context().Deadline()
	d.hadDeadline = append(d.hadDeadline, ok)
	return nil, errors.New("no server")
}

func TestDiscoveryHasATimeout(t *testing.T) {
	var requests deadlineRecorder
	c, err := cluster.Open(&rest.Config{Host: "http://127.0.0.1:1", Transport: &requests}, "")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Mapper.RESTMapping(schema.GroupKind{Kind: "ConfigMap"}); err == nil {
		t.Fatal("discovery succeeded without a server")
	}
	if len(requests.hadDeadline) == 0 || !requests.hadDeadline[0] {
		t.Errorf("whether each discovery request had a deadline: %v", requests.hadDeadline)
	}
}
