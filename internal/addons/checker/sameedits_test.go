package checker_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/checker"
)

const askHint = "A follower asks for approval of an edit that the followed cluster does not get.\n"

// sharing returns the paragraph that follows the table, unless that is the list of definitions.
func sharing(output string) string {
	paragraph := strings.Split(output, "\n\n")[1]
	if !strings.HasPrefix(paragraph, "web: ") {
		return ""
	}

	return paragraph + "\n"
}

func TestTheCheckSaysWhichClustersGetTheSameEdits(t *testing.T) {
	const (
		sameInAll = "web: same edits in staging, prod-eu, prod-us\n"
		host      = "values: {host: 'web.${{ cluster.domain }}'}"
		ownSize   = "\noverrides: [{clusters: [prod-us], values: {size: 9}}]"
		pin       = "\noverrides: [{clusters: [prod-us], git: {path: old}}]"
	)

	for name, test := range map[string]struct {
		before, after string
		files         map[string]string
		clusters      []string
		want          string
	}{
		"a placeholder":          {after: host, want: sameInAll},
		"beside an old override": {before: ownSize, after: host + ownSize, want: sameInAll},
		"a setting":              {after: "overrides: [{clusters: [prod-us], prune: true}]"},
		"one cluster":            {after: host + ownSize, clusters: []string{"prod-us"}},
		"with a new override": {
			after: host + ownSize,
			want:  "web: same edits in staging, prod-eu\nweb: edits in prod-us\n  not shared by all: values.size\n" + askHint,
		},
		"a hidden edit": {
			before: ownSize, after: "values: {size: 2}" + ownSize,
			want: "web: same edits in staging, prod-eu\n  not shared by all: values.size\nweb: no edit in prod-us\n" + askHint,
		},
		"catching up": {
			before: "values: {size: 2}" + ownSize, after: "values: {size: 2}",
			want: "web: edits in prod-us\nweb: no edit in staging, prod-eu\n",
		},
		"two clusters differ, and each agrees with the first": {
			before: "overrides: [{clusters: [{env: prod}], values: {size: 9}}]", after: host + ownSize,
			want: "web: same edits in staging, prod-eu\n  not shared by all: values.size\nweb: edits in prod-us\n" + askHint,
		},
		"a variable": {
			before: host, after: host, files: map[string]string{"clusters.yaml": strings.Replace(threeClusters, "us.example", "usa.example", 1)},
			want: "web: edits in prod-us\n  not shared by all: the variable domain\nweb: no edit in staging, prod-eu\n" + askHint,
		},
		"another chart": {
			before: pin, after: host + pin,
			want: "web: same edits in staging, prod-eu\nweb: edits in prod-us\nweb: the clusters have different charts\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			repo := clusterRepository(t, map[string]string{
				"addons/web.yaml":        sharedChart("web", "all", test.before),
				"old/Chart.yaml":         "{apiVersion: v2, name: chart, version: 0.9.0}",
				"old/templates/all.yaml": configMap("web", "{{ toJson .Values }}"),
			})

			files := map[string]string{"addons/web.yaml": sharedChart("web", "all", test.after)}
			maps.Copy(files, test.files)
			repo.Push("Change", files)

			got, _ := checkWith(t, repo, checker.Check{Against: "HEAD~1", Clusters: test.clusters})
			if diff := cmp.Diff(test.want, sharing(got)); diff != "" {
				t.Errorf("(-want +got):\n%s\n%s", diff, got)
			}
		})
	}
}

func TestTheGroupsInACommentAreBounded(t *testing.T) {
	clusters := func(size int) string {
		all := "clusters:\n"
		for i := range 12 {
			all += fmt.Sprintf("  - {name: c%d, variables: {size: %d}}\n", i, size+i)
		}

		return all
	}

	repo := clusterRepository(t, map[string]string{"addons/web.yaml": sharedChart("web", "all", "values: {size: '${{ cluster.size }}'}")})
	repo.Push("Add clusters", map[string]string{"clusters.yaml": clusters(100)})
	repo.Push("Resize", map[string]string{"clusters.yaml": clusters(200)})

	got, _ := checkWith(t, repo, checker.Check{Against: "HEAD~1", Markdown: true})
	wantAll(t, got, askHint, "web: edits in c9\n", "web: other edits, not grouped, in c10, c11\n  not shared by all: the variable size")
}
