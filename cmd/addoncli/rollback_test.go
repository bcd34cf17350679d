package addoncli_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestRollbackChoosesItsTarget(t *testing.T) {
	const withdrawal = "DELETE /v1/addons/demo/rollback"

	request := func(number string) string { return "POST /v1/addons/demo/releases/" + number + "/rollback" }
	approval := `POST /v1/addons/demo/sync {"plan":"` + hashOf("prod-b") + `"}`

	for name, test := range map[string]struct {
		cluster          string
		args             []string
		printed, failure string
		changes          []string
	}{
		"the previous healthy release": {cluster: "prod-b", args: []string{"--yes"}, printed: "is rolled back to revision 2", changes: []string{request("2"), approval}},
		"a script must confirm":        {cluster: "prod-b", failure: "pass --yes"},
		"a hash confirms":              {cluster: "prod-b", args: []string{"--plan", hashOf("prod-b")}, changes: []string{request("2"), approval}},
		"a dry run":                    {cluster: "prod-b", args: []string{"--dry-run"}, changes: []string{request("2"), withdrawal}},
		"already rolled back":          {cluster: "prod-c", printed: "is already rolled back to revision 1"},
		"no earlier release":           {cluster: "prod-done", args: []string{"--yes"}, failure: "no earlier release was healthy"},
		"a number":                     {cluster: "prod-b", args: []string{"1"}, changes: []string{request("1"), approval}},
		"zero":                         {cluster: "prod-b", args: []string{"0"}, failure: `has no revision "0"`, changes: []string{request("0")}},
		"six digits":                   {cluster: "prod-b", args: []string{"123456", "--dry-run"}, failure: "has no revision", changes: []string{request("123456")}},
		"seven digits":                 {cluster: "prod-b", args: []string{"1234567", "--dry-run"}, failure: "a rollback to a commit has no plan"},
		"a hex letter":                 {cluster: "prod-b", args: []string{"12a4", "--dry-run"}, failure: "a rollback to a commit has no plan"},
		"two targets":                  {cluster: "prod-b", args: []string{"1", "--to-revision", "1"}, failure: "pass either"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newReleases(t)[test.cluster]
			args := append([]string{"rollback", "demo", "--context", test.cluster}, test.args...)

			if test.failure == "" {
				s.mustRun(args...)
				s.wantPrinted(test.printed)
			} else {
				s.mustFail(test.failure, args...)
			}

			if diff := cmp.Diff(test.changes, s.mutations); diff != "" {
				t.Errorf("changes (-want +got):\n%s", diff)
			}
		})
	}
}
