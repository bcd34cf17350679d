package addoncli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

// This file chooses the release for a rollback that names none, in one cluster and in several.

var errNoPreviousRelease = errors.New("cannot roll back: no earlier release was healthy")

// previousRelease returns the newest healthy release before the one that runs, or that a sync is applying. During and
// after a rollback it returns that rollback's target, because the newest one is then the release that was undone.
func previousRelease(a client.AddonDetails) (client.AddonRelease, bool) {
	if a.Rollback != nil {
		if i := slices.IndexFunc(a.Releases, func(r client.AddonRelease) bool { return r.Number == a.Rollback.Revision }); i >= 0 {
			return a.Releases[i], true
		}

		return client.AddonRelease{Number: a.Rollback.Revision}, true
	}

	for i, release := range slices.Backward(a.Releases) {
		// A sync has no release until it ends.
		isCurrent := i == len(a.Releases)-1 && a.Sync == nil

		if release.Healthy && !isCurrent {
			return release, true
		}
	}

	return client.AddonRelease{}, false
}

// isRolledBack reports whether a rollback of the add-on has succeeded, and still holds.
func isRolledBack(a client.AddonDetails) bool {
	return a.Rollback != nil && a.Sync == nil && (a.Rollback.Automatic || a.Rollback.Reason == "")
}

func describeReturn(a client.AddonDetails, target client.AddonRelease) string {
	return cli.ShortCommits(oneLine(fmt.Sprintf("from %s back to revision %d, %s", a.Version, target.Number, cmp.Or(target.Version, target.Revision))))
}
