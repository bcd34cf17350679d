package console

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/api/client"
)

func TestColumnsAreClustersOrAboveSixWaves(t *testing.T) {
	for count, want := range map[int][]string{
		4:  {"staging: [Rejected]", "prod-01: [Pinned]", "prod-02: [Waiting]", "prod-03: [Waiting]"},
		30: {"staging: [Rejected]", "29 clusters: prod-01 … prod-29: [28 clusters Waiting prod-01 Pinned]"},
	} {
		group := func(state string, members ...int) client.ClusterGroup {
			return client.ClusterGroup{AddonState: client.AddonState{State: state}, Members: members}
		}

		var (
			view    client.ClusterView
			waiting []int
		)

		for n := count - 1; n > 0; n-- {
			waiting = append(waiting, len(view.Clusters))
			view.Clusters = append(view.Clusters, client.Cluster{Name: fmt.Sprintf("prod-%02d", n), Wave: 2})
		}

		view.Clusters = append(view.Clusters, client.Cluster{ClusterName: "staging", Wave: 1})
		row := client.ClusterRow{Groups: []client.ClusterGroup{group("Pinned", count-2), group("Rejected", count-1), group("Waiting", waiting[:count-2]...)}}

		var got []string

		for _, column := range tableOf(view).Columns {
			var cell []string

			for _, g := range column.Cell(row) {
				if g.Label != "" {
					cell = append(cell, g.Label)
				}

				cell = append(cell, g.State)
			}

			got = append(got, fmt.Sprintf("%s: %s", column.Title(), cell))
		}

		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%d clusters (-want +got):\n%s", count, diff)
		}
	}
}
