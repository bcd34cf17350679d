// Package retry decides the next step of a request at the gateway: deliver a response, fail, or send it again.
//
// The gateway describes the request once, as a [Request], and each use of a proxy as an [Attempt]. [Next] returns a [Step]
// from those and the time. Everything else, such as the proxies to avoid and those to blame, is derived from the attempts.
//
// The package has no I/O, lock or clock. Package pacing decides what a refusal means; its verdict is part of the attempt.
package retry
