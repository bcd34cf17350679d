// Package notify delivers a notification when a finding of package attention starts or ends. The Monitor runs in the
// starter, and the Sender in the worker. Direct runs in the API, for the alerts that must not depend on those two or
// on Temporal.
//
// # Delivery
//
// The starter checks the objects every 5 seconds, so a shorter state may not notify. It stores the active alerts in
// the ConfigMap fairlead-starter-alerts, and a restart repeats none. When you enable notifications, the alerts that
// are active then notify once. A receiver that you add later gets only subsequent changes. Each delivery is a Notify
// workflow on its own task queue, so a dead receiver delays no reconcile and no other receiver.
//
// The API's leader sends component-down, site-failing, certificate-expiring and the byte limits itself, without
// Temporal, and stores them in fairlead-starter-api-alerts. It uses the receivers that the starter last published.
// While there is no leader, each replica may send the same alert. Nothing is sent about an outage of Kubernetes or of
// all API replicas; use the chart's Prometheus alerts for those.
//
//   - Any 2xx status is a success. Redirects are not followed.
//   - Other results are retried for 24 hours, at intervals of up to 5 minutes. Retry-After pauses all of a process's
//     deliveries to that receiver.
//   - 410 and 413 are not retried, but the next notification is sent as usual. While a receiver's latest delivery has
//     failed, fairlead status lists it.
//   - Notifications about one object arrive in order.
//   - If the receiver's response is lost, the notification is sent again with the same id.
//   - The first failure is also logged. The log and the timeline give the status code or the kind of failure, and omit
//     the URL and the response.
//
// # Slack messages
//
// A message has a title, the object, the text in a code block, and a link to the console. &, < and > are escaped,
// backticks are replaced, and a zero-width space breaks up @ mentions and URLs, so a commit or an error cannot ping a
// channel or add a link.
//
// Each process posts to a receiver at most every 2 seconds. Up to 25 notifications share a message, with their texts
// shortened to 200 bytes and without their remedies. A shortened text retains the cause of a failure. A message has at
// most 3,500 bytes, because Slack splits longer ones.
//
// # Signing keys
//
// A key without whsec_ is used as it is. If it is also valid base64, as the output of openssl rand -hex 32 is, the
// standard's libraries decode it. The header then has a second signature for the decoded key, after a space. If the
// receiver rejects that request, Fairlead repeats it at once with only the first signature.
package notify
