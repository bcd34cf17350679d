package notify

import (
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestOnlyAnOutageAfterTheRolloutNotifiesAtOnce(t *testing.T) {
	const page = " https://console/addons/web"

	a := &addons.Addon{ObjectMeta: named, Status: addons.AddonStatus{
		Phase: addons.PhaseSynced, Adopted: true, Sets: &addons.Sets{}, Health: &addons.Health{Status: addons.HealthDegraded},
		Releases: []addons.ReleaseRecord{{Outcome: addons.OutcomeSucceeded}},
	}}
	w := newWorld(t, a)
	w.wantNotifications(nil)

	a.Status.Health.Status = addons.HealthHealthy
	a.Status.Releases[0].Healthy = true
	w.wantNotifications(a)

	a.Status.Health.Status = addons.HealthDegraded
	w.wantNotifications(a, "Add-on unhealthy"+page)

	a.Status.Health.Status = addons.HealthHealthy
	w.wantNotifications(a, "Add-on no longer unhealthy"+page)
}
