package probe

import "time"

// NextRetry returns the first time after `after` at which a proxy is probed that has been unusable since `since`, and
// whose interval exceeds DefaultInterval. The gaps start at DefaultInterval, and double up to the interval or
// SparingInterval. The schedule depends only on the Proxy's status, so the API can state it and a restart continues it.
func NextRetry(since, after time.Time, interval time.Duration) time.Time {
	longest := min(interval, SparingInterval)
	elapsed := after.Sub(since)

	// While the gaps double, each is as long as all earlier ones together.
	offset := DefaultInterval
	for offset <= elapsed && offset < longest {
		offset *= 2
	}

	if offset <= elapsed {
		offset += (elapsed - offset).Truncate(longest) + longest
	}

	return since.Add(offset)
}
