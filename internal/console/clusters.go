package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"example.com/fairlead/api/client"
)

const (
	// maxColumns is the number of columns that fit beside the add-ons' names.
	maxColumns = 6
	// maxListed is the number of clusters above which a column, or the largest group in a cell, is counted.
	maxListed = 3
)

// clusterTable is the data of the Clusters page.
type clusterTable struct {
	client.ClusterView

	Columns []clusterColumn
	// Ordered has the clusters in the order of the columns.
	Ordered []client.Cluster
}

// clusterColumn is one cluster or, if there are too many, one wave.
type clusterColumn struct {
	Title string
	// members are indexes into ClusterView.Clusters, and names are their labels.
	members []int
	names   []string
}

func clusterList(r *request) error {
	var view client.ClusterView
	if err := r.get("/v1/clusters", &view); err != nil {
		return err
	}

	return r.show("clusters", "Clusters", tableOf(view), nil)
}

func tableOf(view client.ClusterView) clusterTable {
	all := view.Clusters

	var order []int
	for i := range all {
		order = append(order, i)
	}

	slices.SortStableFunc(order, func(i, j int) int {
		return cmp.Or(cmp.Compare(all[i].Wave, all[j].Wave), strings.Compare(all[i].Label(), all[j].Label()))
	})

	t := clusterTable{ClusterView: view}

	for n, i := range order {
		startsWave := n == 0 || all[i].Wave != all[order[n-1]].Wave
		if len(all) <= maxColumns || startsWave && len(t.Columns) < maxColumns {
			t.Columns = append(t.Columns, clusterColumn{})
		}

		c := &t.Columns[len(t.Columns)-1]
		c.members = append(c.members, i)
		c.names = append(c.names, all[i].Label())
		c.Title = listOrCount(c.names)
		t.Ordered = append(t.Ordered, all[i])
	}

	return t
}

// Cell returns a row's groups, each limited to the column's clusters, with the largest first. A group
// that fills the column has no label.
func (c clusterColumn) Cell(row client.ClusterRow) (groups []client.ClusterGroup) {
	for _, g := range row.Groups {
		g.Clusters = nil

		for n, i := range c.members {
			if slices.Contains(g.Members, i) {
				g.Clusters = append(g.Clusters, c.names[n])
			}
		}

		if len(g.Clusters) > 0 {
			g.Label = strings.Join(g.Clusters, ", ")
			groups = append(groups, g)
		}
	}

	// Only one group is counted, so that a reader can tell its members: those that no other group names.
	slices.SortStableFunc(groups, func(a, b client.ClusterGroup) int { return cmp.Compare(len(b.Clusters), len(a.Clusters)) })
	groups[0].Label = listOrCount(groups[0].Clusters)

	if len(groups) == 1 {
		groups[0].Label = ""
	}

	return groups
}

func listOrCount(names []string) string {
	if len(names) > maxListed {
		return fmt.Sprintf("%d clusters", len(names))
	}

	return strings.Join(names, ", ")
}
