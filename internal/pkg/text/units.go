package text

import (
	"fmt"
	"math"
	"strconv"
)

// Bytes formats a size in decimal units (kB, MB), which is how proxy vendors bill.
func Bytes(n int64) string {
	size, units := float64(n), []string{"B", "kB", "MB", "GB", "TB", "PB"}
	for size >= 999.5 && len(units) > 1 {
		size, units = size/1000, units[1:]
	}
	return fmt.Sprintf("%.3g %s", size, units[0])
}

// Millis formats a latency. It returns "" for 0, which means unknown.
func Millis(ms float64) string {
	switch {
	case ms <= 0:
		return ""
	case ms < 10:
		return fmt.Sprintf("%.1f ms", ms)
	case ms < 999.5:
		return fmt.Sprintf("%.0f ms", ms)
	}
	return fmt.Sprintf("%.1f s", ms/1000)
}

// Percent formats a fraction, or returns "" if it is not known. It rounds down, so that 100% means all.
func Percent(fraction float64, known bool) string {
	if !known {
		return ""
	}
	return strconv.FormatFloat(math.Floor(fraction*1000+1e-9)/10, 'f', -1, 64) + "%"
}
