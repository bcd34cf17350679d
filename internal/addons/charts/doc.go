// Package charts downloads, verifies and caches chart archives from Helm repositories and OCI
// registries.
//
// Start at Fetcher in charts.go. It resolves a version range to one archive, from a repository's index (classic.go) or
// a registry's tags (oci.go), and caches the archive by its digest (store.go). offline.go recalls an earlier result
// while the repository is unavailable.
//
// An index can be very large, so scan.go reads it as a stream, and fallback.go uses the full YAML parser only when it
// must.
package charts
