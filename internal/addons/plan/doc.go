// Package plan compares rendered objects with the cluster using server-side dry runs. Planning writes nothing. In
// this package, "the set" is the render that is being planned, Request.Set.
//
// Start at plan.go, which has the types of a plan. For each object, the planner checks who owns it (owner.go),
// simulates the write (dryrun.go), and compares the result with the live object (compare.go), in the add-on's
// own fields (ownership.go). prune.go finds the objects that left the render, and hash.go computes the hash that an
// approval binds. recheck.go compares an object again just before its write. prunes_*.go postpone the prunes whose
// object is still in use.
package plan
