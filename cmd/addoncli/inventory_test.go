package addoncli_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server"
	"example.com/fairlead/internal/addons/charts/outdated"
)

// worker answers for every add-on except the one named broken.
type worker struct{ server.Inspector }

func (worker) Images(_ context.Context, addon string) ([]api.Image, error) {
	if addon == "broken" {
		return nil, errors.New("the render is lost")
	}
	return []api.Image{{Image: "busybox:1", Object: api.Object{Kind: "Job", Namespace: "storage", Name: "migrate"}, Container: "wait", Init: true, Hook: true}}, nil
}

func (worker) newest(_ context.Context, addon string) (outdated.Newest, error) {
	if addon == "broken" {
		return outdated.Newest{}, errors.New("charts.example refused the connection")
	}
	return outdated.Newest{InRange: "1.2.3", Stable: "2.0.0"}, nil
}

func (s *shell) wantTable(want string) {
	s.t.Helper()
	if diff := cmp.Diff(strings.Fields(want), strings.Fields(s.out.String())); diff != "" {
		s.t.Errorf("%s\n(-want +got):\n%s", s.out.String(), diff)
	}
}

func TestOutdatedListsTheOthersIfARepositoryFails(t *testing.T) {
	s := newShell(t, addon("broken"), addon("old"), addon("current", func(a *addons.Addon) { a.Status.Revision = "storage-2.0.0" }))
	s.mustFail("add-on broken was not checked: charts.example refused the connection", "outdated")
	s.wantTable(`NAME CHART RUNNING WANTED IN RANGE LATEST
broken storage 1.2.3 1.2.3 unknown unknown
old    storage 1.2.3 1.2.3 1.2.3   2.0.0`)
	if list := s.mustRun("list", "-o", "json"); strings.Count(list, `"newerVersion": "2.0.0"`) != 1 {
		t.Errorf("want one newer version in the list:\n%s", list)
	}
}

func TestImagesListsTheOthersIfAnAddonFails(t *testing.T) {
	s := newShell(t, addon("broken"), addon("demo"))
	const want = `NAME NAMESPACE OBJECT CONTAINER IMAGE
demo storage job/migrate (hook) wait (init) busybox:1`
	s.mustFail("the images of add-on broken are missing: the render is lost", "images")
	s.wantTable(want)
	s.mustRun("images", "demo")
	s.wantTable(want)
	s.mustFail("add-on none not found", "images", "none")
}
