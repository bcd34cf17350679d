package server_test

import (
	"context"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
	"github.com/getkin/kin-openapi/routers/gorillamux"
)

// documentedRoutes validates the OpenAPI document and returns a router for it.
var documentedRoutes = sync.OnceValues(func() (routers.Router, error) {
	text, err := os.ReadFile("openapi.yaml")
	if err != nil {
		return nil, err
	}
	d, err := openapi3.NewLoader().LoadFromData(text)
	if err != nil {
		return nil, err
	}
	if err := d.Validate(context.Background(), openapi3.IsOpenAPI31OrLater()); err != nil {
		return nil, err
	}
	d.Servers = nil // tests listen on other addresses
	return gorillamux.NewRouter(d)
})

// wantDocumented fails the test unless the response conforms to the OpenAPI document. For a successful
// response, it validates the request too.
func wantDocumented(t testing.TB, r *http.Request, body string, got reply) {
	t.Helper()
	known, err := documentedRoutes()
	if err != nil {
		t.Fatalf("openapi.yaml: %v", err)
	}
	route, parameters, err := known.FindRoute(r)
	if err != nil { // an undocumented route; other tests check its 404
		return
	}
	request := &openapi3filter.RequestValidationInput{
		Request: r, PathParams: parameters, Route: route,
		Options: &openapi3filter.Options{
			AuthenticationFunc:    openapi3filter.NoopAuthenticationFunc,
			IncludeResponseStatus: true,
		},
	}
	if got.code < http.StatusMultipleChoices {
		r.Body = io.NopCloser(strings.NewReader(body))
		if err := openapi3filter.ValidateRequest(t.Context(), request); err != nil {
			t.Errorf("%s %s was granted, but is not documented: %v", r.Method, r.URL, err)
		}
	}
	if r.Method == http.MethodHead {
		return
	}
	response := &openapi3filter.ResponseValidationInput{
		RequestValidationInput: request, Status: got.code, Header: got.header, Body: io.NopCloser(strings.NewReader(got.text)), Options: request.Options,
	}
	if err := openapi3filter.ValidateResponse(t.Context(), response); err != nil {
		t.Errorf("%s %s: the answer %d %.300s is not documented: %v", r.Method, r.URL, got.code, got.text, err)
	}
}
