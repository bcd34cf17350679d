// Package render renders a Helm chart to the same bytes as Helm 3.22 and parses the objects and hooks.
// Everything a chart can learn about the cluster comes from the Request.
//
// It differs from Helm in these cases:
//   - A schema reference to another file or host is an error.
//   - A dependency that is missing or has the wrong version is an error at any depth.
//   - Undeclared subcharts are ordered by name rather than randomly.
//   - A large integer in the values prints as 1000000, where Helm converts it to a float and prints 1e+06. If the
//     chart relies on getting a float, it gets one, as in Helm. See Values.
//
// Two more differences show once the objects are applied. A hook Job without labels does not inherit its pod's, because
// it gets the add-on's label. Duplicate list entries retain the chart's order, which helm upgrade can change.
//
// Start at Chart in render.go, and at Request in request.go. lookup.go records the chart's calls of lookup. random.go
// and carry.go support rendering a revision again without changing its random values. chartjob.go runs a render in a
// limited child process.
package render
