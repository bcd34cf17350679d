// Package bench benchmarks Fairlead against a real API server and Temporal.
// docs/benchmarks.md has the results and their methods. A benchmark without a result has its method in its doc comment.
package bench
