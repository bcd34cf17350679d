// Package console serves the web console. Pages are rendered on the server and call the HTTP API in process
// with the user's token, so the API's scopes, logging and leader forwarding apply. Some pages also read
// Kubernetes directly, and the console checks the read scope for those itself.
//
// Start at routes in console.go, which lists the pages. Each handler gets a request (request.go), and shows a template
// (render.go). Forms are data: forms.go declares them, and form.go submits each to its API route.
package console
