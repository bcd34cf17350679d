// Package legacy is the add-on workflow of plan versions 2 to 9. It only replays the runs of those versions and
// finishes their operations; upgrade.go then moves each run to the current version.
//
// The package is frozen, because a change to its commands would break the replay of a released history.
package legacy
