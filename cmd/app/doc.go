// Package app holds the settings and wiring of the starter, worker, API and gateway. Each can run as its own
// process, and Combined runs all of them in one.
//
// Start at Component.Run in component.go, or at Combined.Run in combined.go. Each adds its parts to a runner:
// addStarter in starter.go, addWorker in worker.go and addAPI in api.go. The gateway has its own wiring, in
// gateway.go. log.go, tracing*.go and addonmetrics.go set up logs, OpenTelemetry traces and metrics.
package app
