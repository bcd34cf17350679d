package main

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

func module(files map[string]string) fstest.MapFS {
	found := fstest.MapFS{}
	for name, text := range files {
		found[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return found
}

func TestListHasEveryNameThatAnotherModuleCanUse(t *testing.T) {
	var got strings.Builder
	err := run(module(map[string]string{
		"lib/lib.go": `package lib
const A, b = 1, 2
var V = func() { type Local int }
func New(hidden int) *returned { var Local int }
type T[P any] struct { *embedded; io.Reader; X, y struct{ Nested int }; z hidden }
func (*T[P]) Method() {}
func (T[P]) private() {}
type I interface{ Do(); ~int | ~uint }
type Alias = aliased
type aliased struct{ Field int }
type embedded struct{ Promoted int }
type returned struct{}
func (returned) Close() {}
type hidden struct{ Field int }
func (hidden) String() string`,
		"lib/lib_darwin.go":        "package lib\nfunc OnDarwin() {}",
		"lib/lib_test.go":          "package lib\nfunc Helper() {}",
		"lib/internal/x/x.go":      "package x\nfunc X() {}",
		"lib/testdata/x.go":        "not Go",
		"cmd/main.go":              "package main\nfunc X() {}",
		"api/client/x.go":          "package client\nfunc X() {}",
		"api/client/fake/x.go":     "package fake\nfunc X() {}",
		"api/crawl/v1alpha1/x.go":  "package v1alpha1\nfunc X() {}",
		"temporal/wire/history.go": "package wire\nfunc X() {}",
	}), true, &got)
	if err != nil {
		t.Fatal(err)
	}
	const want = `api/client
api/client/fake X
api/crawl/v1alpha1
lib A Alias I I.Do New OnDarwin T T.Method T.Reader T.X T.X.Nested V aliased.Field embedded.Promoted returned.Close
temporal/wire
`
	if diff := cmp.Diff(want, got.String()); diff != "" {
		t.Errorf("API (-want +got):\n%s", diff)
	}
}

func TestAdditionsRequireAReason(t *testing.T) {
	const both = "lib.T.New, api/new/v1alpha1"
	for _, tt := range []struct{ allowed, want string }{
		{"# comment\r\n\r\n" + both + ": crawlers need them\r\n", "<nil>"},
		{"api/new/v1alpha1: a new CRD", "lib/lib.go:2:21: new exported name lib.T.New\n"},
		{"lib.T.New: a new option", "new importable package api/new/v1alpha1\n"},
		{both + ": ", `a.txt:1: want "NAME: reason"`},
		{both, `a.txt:1: want "NAME: reason"`},
		{both + " lib.Deleted: why", "a.txt:1: lib.Deleted is not a new package or exported name"},
	} {
		err := run(module(map[string]string{
			releasedFile:            "lib T T.Old\n",
			allowedDir + "/a.txt":   tt.allowed,
			"lib/lib.go":            "package lib\ntype T struct{ Old, New int }",
			"api/new/v1alpha1/x.go": "package v1alpha1\ntype X int",
		}), false, io.Discard)
		if !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("with the allow-list %q: error = %v, want %q", tt.allowed, err, tt.want)
		}
	}
}
