//go:build verify

package install

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestOnlyTheDefaultImagesAreQualifiedAndTheDatabaseRetainsItsName(t *testing.T) {
	t.Parallel()

	for _, row := range []struct {
		values   string
		images   []string
		database string
	}{
		{
			values:   "temporal.evaluation.volume.enabled=true",
			images:   []string{"docker.io/temporalio/temporal:1.7.0", "docker.io/library/haproxy:3.2-alpine"},
			database: "/data/temporal-3274ff1b.db", // the file of 0.13.0
		},
		{
			values:   "temporal.evaluation.image=mirror/temporal:1.7.0,temporal.evaluation.proxyImage=haproxy:3.3",
			images:   []string{"mirror/temporal:1.7.0", "haproxy:3.3"},
			database: "/data/temporal-ae685111.db",
		},
	} {
		containers := podTemplates(t, "--set=temporal.evaluation.volume.existingClaim=mine,"+row.values)["temporal"].Spec.Containers

		if diff := cmp.Diff(row.images, []string{containers[0].Image, containers[1].Image}); diff != "" {
			t.Errorf("%s: images (-want +got):\n%s", row.values, diff)
		}

		if args := containers[0].Args; !slices.Contains(args, "--db-filename="+row.database) {
			t.Errorf("%s: arguments = %q, want the database %s", row.values, args, row.database)
		}
	}
}
