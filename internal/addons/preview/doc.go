// Package preview gathers the state of an add-on without writing anything: its render (the rendered manifests), the
// plan (the changes that applying them would make), and the health of its objects.
//
// Start at Previewer.Preview in preview.go. It chooses the render that should run (desired.go), plans it (planning.go), and
// reduces the result to the facts that the workflow decides on (facts.go). Drift correction starts at Previewer.Drift in
// drift.go.
//
// gate.go is the gate that makes a harmful plan wait for an approval by hash. Directory (directory*.go) answers the
// questions about other add-ons, such as who owns an object and which dependencies are ready.
package preview
