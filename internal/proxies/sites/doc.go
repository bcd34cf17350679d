// Package sites holds the limits, ban rules and gateway settings of sites: those of the targets file, and those that
// commands have stored. The file, the routes and the lease engine call a site a target.
//
// Start at targetEntry in file.go, which has the settings, or at Editor in editor.go, which is behind `fairlead sites
// set`. inherit.go resolves an entry against the less specific ones.
//
// # Adding a site setting
//
//  1. Add the field to targetEntry in file.go and to the known fields in its UnmarshalYAML, and check its
//     value in validate. Omitting it must mean today's behaviour.
//  2. If the engine enforces it, pass it on in budget. If gateways do, set it in rules and add it to reservation.Rules,
//     which the feed delivers. A gateway of the previous release does not enforce it.
//  3. Add it to SiteChange and to the listed entry in api/client, to api/server/openapi.yaml, and as a flag to
//     cmd/configure_sites.go.
//  4. Test it in api/server/targets_test.go, run make generate, and describe it in the changelog.
package sites
