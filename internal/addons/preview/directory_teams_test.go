package preview_test

import (
	"errors"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/plan"
)

func TestOneTeamCannotHoldUpTheOthersPrune(t *testing.T) {
	team := func(namespace string) func(*addons.Addon) {
		return func(a *addons.Addon) {
			a.Spec.ServiceAccountRef = &addons.ServiceAccountRef{Namespace: namespace, Name: "deployer"}
		}
	}
	taken := plan.Taking{Note: "the add-on web takes it over"}
	for name, test := range map[string]struct {
		me, other *addons.Addon
		source    fixedSource
		want      plan.Taking
	}{
		"by naming its object":           {addonOf("shop", "main", team("prod")), addonOf("web", "main", team("dev")), fixedSource{text: settings}, plan.Taking{}},
		"by failing to render":           {addonOf("shop", "main"), addonOf("web", "main", team("dev")), fixedSource{fail: errors.New("no such chart")}, plan.Taking{}},
		"but objects move within a team": {addonOf("shop", "main", team("dev")), addonOf("web", "main", team("dev")), fixedSource{text: settings}, taken},
		"and to the namespace's team":    {addonOf("shop", "main"), addonOf("web", "main", team("prod")), fixedSource{text: settings}, taken},
		"and to an unconfined add-on":    {addonOf("shop", "main", team("prod")), addonOf("web", "main"), fixedSource{text: settings}, taken},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := othersOf(t, test.me, &test.source, test.other).Takes(t.Context(), settingsID)
			if got != test.want || err != nil {
				t.Errorf("Takes = %+v, %v; want %+v", got, err, test.want)
			}
		})
	}
}
