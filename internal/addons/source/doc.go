// Package source turns an Addon's spec into its desired objects. A Helm release is rendered
// once, and the stored render is reused until its inputs change.
//
// Start at Sources.Render in source.go. pipeline.go fetches, decrypts, builds and substitutes the source. For a chart,
// reuse.go decides whether a stored render still applies, and release.go chooses between an install and an upgrade.
// trace.go renders again with altered secrets, to find the values to mask.
package source
