package proxy

// Version is the plan version of new runs: the version of the workflow logic that they follow and replay with.
// An idle run moves up to it when it wakes.
//
// Any change to the steps, or to when a status is published, needs a new version, and a named guard. See "Changing a
// workflow" in CONTRIBUTING.md. Rewording a status message does not, because the workflow compares messages by key (see
// the type `message`).
const Version = 11

// Oldest is the plan version of the previous release. A run that began with an earlier one is restarted.
const Oldest = 11
