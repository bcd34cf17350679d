package addon

// HasHealthStatus is the cheap check of WatchWaits.
var HasHealthStatus = (*Activities).hasHealthStatus
