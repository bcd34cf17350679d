package bench

import (
	"flag"
	"os"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/localtest"
)

// These flags scale the benchmarks down for shorter runs.
var (
	parkedSize = flag.Int("parked", 10_000, "number of parked proxies in BenchmarkParked10000")
	sweepSize  = flag.Int("instances", 1000, "how many instances BenchmarkSweep1000 sweeps")
	samples    = flag.Int("samples", 200, "how many creations BenchmarkCreateLatency measures on each side")
	idleTime   = flag.Duration("rest", 150*time.Second, "idle time before BenchmarkParked10000 reads the worker's memory")
	weekSize   = flag.Float64("weeks", 1, "how many weeks BenchmarkProxyWeek simulates")
	addonSize  = flag.Int("addons", 1000, "number of add-ons in BenchmarkAddonSync1000")
)

func TestMain(m *testing.M) {
	if code, isRole := runRole(os.Args); isRole {
		os.Exit(code)
	}
	flag.Parse()
	os.Exit(localtest.Main(m))
}
