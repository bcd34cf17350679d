package isolate

import (
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"
)

// ChildName is the hidden command that calls Serve.
const ChildName = "build-child"

// jobIdle is how long an unused child for jobs keeps running. It is short, because each sweep builds every folder,
// and an idle worker should not pay for the children in between.
const jobIdle = 5 * time.Second

// pools run the jobs of this process. Charts have their own, because a kustomization waits for its helmCharts.
type pools struct{ charts, builds *Pool }

// enabled is global because the limits protect the whole process, and released functions such as source.Content
// have no parameter for them. It is nil in other programs, which have no child command.
var enabled atomic.Pointer[pools]

// AddFlags registers the flags that Enable reads.
func AddFlags(f *pflag.FlagSet) {
	for _, l := range []Limits{ChartLimits(), BuildLimits()} {
		f.Duration(l.setting+"-timeout", l.Timeout, "time limit for "+l.subject)
		f.Int64(l.setting+"-memory-mib", l.Memory>>20, "memory limit in `MiB` for "+l.subject+"; enforced on Linux")
	}
}

// Enable runs all later jobs in children of this program, if f has the flags of AddFlags.
func Enable(f *pflag.FlagSet) error {
	var all []*Pool

	for _, l := range []Limits{ChartLimits(), BuildLimits()} {
		timeout, err := f.GetDuration(l.setting + "-timeout")
		if err != nil {
			return nil //nolint:nilerr // a command without the flags renders nothing
		}

		mib, _ := f.GetInt64(l.setting + "-memory-mib") // registered with the other flag
		l.Timeout = timeout
		l.Memory = mib << 20

		if l.Timeout <= 0 || l.Memory <= 0 {
			return fmt.Errorf("--%s-timeout and --%[1]s-memory-mib must be positive", l.setting)
		}

		all = append(all, &Pool{Command: []string{Program(), ChildName}, Limits: func() Limits { return l }, Idle: jobIdle})
	}

	enabled.Store(&pools{charts: all[0], builds: all[1]})

	return nil
}

// EnabledChartLimits returns the limits that Enable read for charts, or else the defaults.
func EnabledChartLimits() Limits {
	if p := enabled.Load(); p != nil {
		return p.charts.Limits()
	}

	return ChartLimits()
}

// Program returns the path of this binary. It prefers /proc, which still works after the file was replaced on disk.
func Program() string {
	const self = "/proc/self/exe"
	if _, err := os.Stat(self); err == nil {
		return self
	}

	path, _ := os.Executable() // without it, each render reports that it cannot start a child

	return path
}
