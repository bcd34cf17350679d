package addoncli

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/promotion"
)

// historyOf returns an add-on with the given steps, such as "tag=1 c1; tag=2 c2; back". A word without a value is the
// release's commit. "back" is a rollback by one release, "pending" waits for approval, and "syncing" has not ended.
func historyOf(t *testing.T, cluster, steps string) client.AddonDetails {
	var (
		a       client.AddonDetails
		history addons.ContentHistory
	)

	for step := range strings.SplitSeq(steps, "; ") {
		release := client.AddonRelease{Number: len(a.Releases) + 1, Healthy: true, Hash: cluster + step}
		content := promotion.Content{}

		for word := range strings.FieldsSeq(step) {
			if name, value, isInput := strings.Cut(word, "="); isInput {
				content.Insert(promotion.Digest(crc32.ChecksumIEEE([]byte(name)))<<32 | promotion.Digest(crc32.ChecksumIEEE([]byte(value))))
			} else {
				release.Commit = word
			}
		}

		if step == "back" {
			restored := a.Releases[len(a.Releases)-2]
			a.Rollback = &client.AddonRollback{Revision: restored.Number}
			restored.Number = release.Number
			a.Releases = append(a.Releases, restored)

			continue
		}

		promotion.Append(&history, content, time.Time{})
		record := &history.Records[len(history.Records)-1]
		record.Attempted = release.Commit != "pending"

		if release.Commit == "syncing" {
			a.Sync = &client.AddonProgress{}
		} else if record.Attempted {
			record.Hash = release.Hash
			a.Releases = append(a.Releases, release)
		}
	}

	content, err := json.Marshal(history)
	if err != nil {
		t.Fatal(err)
	}

	a.Content = content

	return a
}

func TestRollbackComparesRenderedFieldsIfTheDefinitionIsTheSame(t *testing.T) {
	var all []position

	for cluster, steps := range map[string]string{"eu": "tag=2; tag=3", "us": "tag=1; tag=2"} {
		a := historyOf(t, cluster, steps)
		a.Rendered = a.Content
		a.Content = nil
		all = append(all, positionOf(cluster, a))
	}

	if skipped, err := chooseSkipped("web", all); err != nil || !cmp.Equal(skipped, map[string]string{"us": "eu"}) {
		t.Errorf("skipped = %v, error = %v; want us to be skipped for eu", skipped, err)
	}
}

func TestRollbackSkipsAClusterThatNeverGotTheChange(t *testing.T) {
	for name, test := range map[string]struct{ eu, us, want string }{
		"both have the change":           {"tag=1; tag=2", "tag=1; tag=2", "map[]"},
		"one is behind":                  {"tag=1; tag=2; tag=3", "tag=1; tag=2", "map[us:eu]"},
		"one has only its install":       {"tag=2; tag=3", "tag=2", "map[us:eu]"},
		"the change is pending in one":   {"tag=1; tag=2; tag=3", "tag=1; tag=2; tag=3 pending", "map[us:eu]"},
		"the change is syncing in one":   {"tag=1; tag=2; tag=3 syncing", "tag=1; tag=2", "map[us:eu]"},
		"the change is syncing in other": {"tag=1; tag=2; tag=3", "tag=1; tag=2; tag=3 syncing", "map[]"},
		"overrides differ":               {"tag=2 host=eu; tag=3 host=eu", "tag=1 host=us; tag=2 host=us", "map[us:eu]"},
		"the change adds an input":       {"tag=2; tag=2 debug=on", "tag=1; tag=2", "map[us:eu]"},
		"one has part of the change":     {"a=1 b=1; a=2 b=2", "a=0 b=1; a=2 b=1", "map[]"},
		"a commit gives each its value":  {"tag=eu2 c2; tag=eu3 c3", "tag=us1 c1; tag=us2 c2", "map[us:eu]"},
		"a commit changes other inputs":  {"a=1 b=1 c1; a=2 b=1 c2", "a=1 b=1 c1; a=1 b=2 c2", "map[]"},
		"the change is not from git":     {"tag=1 c1; tag=2 c1", "tag=1 c1; tag=2 c1", "map[]"},
		"unrelated histories":            {"tag=1; tag=2", "tag=3; tag=4", "map[]"},
		"the command is repeated":        {"tag=1; tag=2; tag=3; back", "tag=1; tag=2", "map[us:eu]"},
		"only one is rolled back so far": {"tag=1; tag=2; back", "tag=1; tag=2", "map[]"},
		"each runs the target of the other": {"tag=1; tag=2", "tag=0; tag=2; tag=1", `
  fairlead --context 'eu' addon rollback web 1
  fairlead --context 'us' addon rollback web 2`},
	} {
		t.Run(name, func(t *testing.T) {
			skipped, err := chooseSkipped("web", []position{positionOf("eu", historyOf(t, "eu", test.eu)), {}, positionOf("us", historyOf(t, "us", test.us))})

			got := fmt.Sprint(skipped)
			if err != nil {
				_, got, _ = strings.Cut(err.Error(), "bad change:")
			}

			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("skipped clusters, or the commands (-want +got):\n%s", diff)
			}
		})
	}
}
