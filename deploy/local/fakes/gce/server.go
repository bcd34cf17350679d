package gce

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/google/uuid"
	kjson "sigs.k8s.io/json"
)

const maxBody = 1 << 20

var zonePattern = regexp.MustCompile(`^[a-z]+-[a-z]+[0-9]+-[a-f]$`)

type request struct {
	Call
	fault Fault
	query url.Values
	body  []byte
	// version is the date of the API version that the client requests, or "".
	version string
	// scope is the link of the zone or region.
	scope string
}

// A handler runs under the emulator's lock and returns a value to encode as JSON:
// a resource or an *apiError.
type handler func(*request) any

type apiError struct {
	Error struct {
		Code    int           `json:"code"`
		Message string        `json:"message"`
		Errors  []errorDetail `json:"errors"`
	} `json:"error"`
}

type errorDetail struct {
	Code    string `json:"code,omitempty"`   // in operations
	Reason  string `json:"reason,omitempty"` // in HTTP errors
	Message string `json:"message"`
}

func (e *Emulator) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /token", e.serveToken)
	route := func(method, verb, path string, h handler) {
		mux.Handle(verb+" /compute/v1/projects/{project}/"+path, e.serve(method, h))
	}
	route("instances.insert", "POST", "zones/{zone}/instances", e.insertInstance)
	route("instances.get", "GET", "zones/{zone}/instances/{name}", e.getInstance)
	route("instances.delete", "DELETE", "zones/{zone}/instances/{name}", e.deleteInstance)
	route("instances.stop", "POST", "zones/{zone}/instances/{name}/stop", e.stopInstance)
	route("instances.setLabels", "POST", "zones/{zone}/instances/{name}/setLabels", e.setLabels)
	route("instances.aggregatedList", "GET", "aggregated/instances", e.listInstances)
	route("addresses.insert", "POST", "regions/{region}/addresses", e.insertAddress)
	route("addresses.delete", "DELETE", "regions/{region}/addresses/{name}", e.deleteAddress)
	route("addresses.aggregatedList", "GET", "aggregated/addresses", e.listAddresses)
	route("addresses.get", "GET", "regions/{region}/addresses/{name}", e.getAddress)
	route("zoneOperations.get", "GET", "zones/{zone}/operations/{name}", e.getOperation)
	route("zoneOperations.list", "GET", "zones/{zone}/operations", e.listOperations)
	route("regionOperations.get", "GET", "regions/{region}/operations/{name}", e.getOperation)
	route("regionOperations.list", "GET", "regions/{region}/operations", e.listOperations)
	return mux
}

func (e *Emulator) serve(method string, h handler) http.HandlerFunc {
	return func(w http.ResponseWriter, hr *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, hr.Body, maxBody))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		r := newRequest(method, hr, body)
		x := Exchange{Call: r.Call, HTTPMethod: hr.Method, URL: hr.URL, Status: http.StatusOK, Request: body}
		e.locked(func() {
			e.calls[method]++
			if e.faults != nil {
				r.fault = e.faults(r.Call)
			}
			reply := e.dispatch(hr, r, h)
			if failure, ok := reply.(*apiError); ok {
				x.Status = failure.Error.Code
			}
			x.Reply, _ = json.Marshal(reply) // The reply types always encode.
			if e.observer != nil {
				e.observer(x)
			}
		})
		if r.fault.LoseReply {
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(x.Status)
		_, _ = w.Write(x.Reply)
	}
}

func newRequest(method string, hr *http.Request, body []byte) *request {
	var resource struct{ Name string }
	_ = json.Unmarshal(body, &resource) // The handler validates the body.
	r := &request{Call: Call{Method: method, Name: cmp.Or(hr.PathValue("name"), resource.Name)}, query: hr.URL.Query(), body: body}
	r.version = hr.Header.Get("X-Goog-Api-Version")

	for _, kind := range []string{"zone", "region"} {
		if location := hr.PathValue(kind); location != "" {
			r.Location, r.scope = location, linkPrefix+kind+"s/"+location
		}
	}
	return r
}

func (e *Emulator) dispatch(hr *http.Request, r *request, h handler) any {
	requestID := r.query.Get("requestId")
	switch {
	case hr.Header.Get("Authorization") != "Bearer "+e.token:
		return reject(http.StatusUnauthorized, "authError", "Request had invalid authentication credentials.")
	case r.fault.Status != 0:
		return reject(r.fault.Status, r.fault.Reason, "Injected fault: "+r.fault.Reason)
	case hr.PathValue("project") != Project:
		return notFound("projects/" + hr.PathValue("project"))
	case hr.PathValue("zone") != "" && !zonePattern.MatchString(r.Location):
		return invalid("zone", r.Location, "Unknown zone.")
	case e.unreachable[r.Location]:
		return reject(http.StatusServiceUnavailable, "backendError", "The zone is unavailable.")
	case requestID == "":
		return h(r)
	case uuid.Validate(requestID) != nil:
		return invalid("requestId", requestID, "Must be a UUID.")
	}
	for _, op := range e.operations {
		if op.ClientOperationID == requestID {
			return op
		}
	}
	return h(r)
}

func (r *request) decode(into any) *apiError {
	strict, err := kjson.UnmarshalStrict(r.body, into)
	if err := errors.Join(append(strict, err)...); err != nil {
		return reject(http.StatusBadRequest, "parseError", err.Error())
	}
	return nil
}

// link returns the self link of the requested resource.
func (r *request) link(collection string) string { return r.scope + "/" + collection + "/" + r.Name }

func reject(status int, reason, message string) *apiError {
	var e apiError
	e.Error.Code, e.Error.Message, e.Error.Errors = status, message, []errorDetail{{Reason: reason, Message: message}}
	return &e
}

func invalid(field, value, why string) *apiError {
	return reject(http.StatusBadRequest, "invalid", fmt.Sprintf("Invalid value for field '%s': '%s'. %s", field, value, why))
}

func notFound(link string) *apiError {
	return reject(http.StatusNotFound, "notFound", describe(link, "was not found"))
}

func describe(link, state string) string {
	return "The resource '" + strings.TrimPrefix(link, "https://www.googleapis.com/compute/v1/") + "' " + state
}
