// Package folder reads kustomizations, plain manifests and Helm charts from a git tree, and
// applies kustomize patches. It accesses the network only through Options.
//
// Start at Build in folder.go, which chooses how a folder is read: as a kustomization (kustomize.go), as Argo CD or
// Flux would read it (directory.go), or as plain manifests (plain.go). kustomize reads the tree through buildfs.go,
// and remote.go fetches remote bases. chart.go collects a chart's files, and patch.go edits rendered objects.
package folder
