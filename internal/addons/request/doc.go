// Package request carries out what a person requests of an add-on: a read of git (fetch.go), an approval
// (approve.go), a removal (remove.go) or an edit of its definition in git (edit.go).
//
// Editor is only an interface, which package proposals implements, so that
// the HTTP API does not import Helm.
package request
