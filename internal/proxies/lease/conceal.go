package lease

import "maps"

// concealKey is the selector entry that stands for Request.Conceal, so that such requests have their own index of
// proxies and their own wait queue.
const concealKey = "\x00conceal"

func withConceal(selector map[string]string, conceal bool) map[string]string {
	if !conceal {
		return selector
	}

	merged := map[string]string{concealKey: "true"}
	maps.Copy(merged, selector)

	return merged
}
