//go:build verify

package install

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestAlertRules(t *testing.T) {
	t.Parallel()
	run(t, "promtool", "test", "rules", "testdata/alerts_test.yaml")
}

func TestDashboardQueriesParse(t *testing.T) {
	t.Parallel()
	var rules []string
	for i, query := range dashboardQueries(t) {
		rules = append(rules, fmt.Sprintf("{record: panel%d, expr: %q}", i, query))
	}
	run(t, "promtool", "check", "rules", tempFile(t, "groups: [{name: dashboard, rules: ["+strings.Join(rules, ",")+"]}]"))
}

func dashboardQueries(t *testing.T) (queries []string) {
	t.Helper()
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	check(t, json.Unmarshal([]byte(readFile(t, chartDir+"/files/dashboard.json")), &dashboard))
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			queries = append(queries, strings.NewReplacer("$__rate_interval", "1m", "$namespace", ".*").Replace(target.Expr))
		}
	}
	if len(queries) == 0 {
		t.Fatal("the dashboard has no queries")
	}
	return queries
}
