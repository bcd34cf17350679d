package isolate

import (
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/api/resource"
)

// ChildName is the hidden command that calls Serve.
const ChildName = "build-child"

const flagBudget = "memory-budget"

// buildIdle is how long an unused child for builds keeps running. It is short, because each sweep builds every folder,
// and an idle worker should not pay for the children in between.
const buildIdle = 5 * time.Second

// pools run the jobs of this process. Charts have their own, because a kustomization waits for its helmCharts.
// So do small jobs, because a child's peak memory includes that of its earlier tasks.
type pools struct{ charts, builds, small *Pool }

// enabled is global because the limits protect the whole process. Jobs start wherever a source's YAML or chart is
// parsed, and a caller that forgot to pass the pools would run its job without limits. It is nil in tests, which have
// no child command.
var enabled atomic.Pointer[pools]

// AddFlags registers the flags that Enable reads.
func AddFlags(f *pflag.FlagSet) {
	for _, l := range []Limits{ChartLimits(), BuildLimits()} {
		f.Duration(l.setting+"-timeout", l.Timeout, "time limit for "+l.subject)
		f.Int64(l.setting+"-memory-mib", l.Memory>>20, "memory limit in `MiB` for "+l.subject+"; enforced on Linux")
	}
}

// AddBudgetFlag registers a further flag for a server. Other commands are bound only by their container's limit.
func AddBudgetFlag(f *pflag.FlagSet) {
	f.Var(&resource.QuantityValue{Quantity: resource.MustParse("512Mi")}, flagBudget,
		"memory `quantity` of this process and its renders above which large renders wait for each other, or 0 for none; a container's memory limit replaces it; enforced on Linux")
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

		all = append(all, &Pool{Command: []string{program(), ChildName}, Limits: func() Limits { return l }})
	}

	var setting resource.Quantity
	if flag := f.Lookup(flagBudget); flag != nil {
		setting = resource.MustParse(flag.Value.String()) // the flag has parsed it
	}

	if setting.Sign() < 0 {
		return fmt.Errorf("--%s must not be negative", flagBudget)
	}

	shared.locked(func() {
		shared.setting = setting.Value()
		shared.container = findCgroup()
	})

	all[1].Idle = buildIdle
	small := &Pool{Command: all[0].Command, Limits: all[0].Limits().small}
	enabled.Store(&pools{charts: all[0], builds: all[1], small: small})

	return nil
}

// program returns the path of this binary. It prefers /proc, which still works after the file was replaced on disk.
func program() string {
	const self = "/proc/self/exe"
	if _, err := os.Stat(self); err == nil {
		return self
	}

	path, _ := os.Executable() // without it, each render reports that it cannot start a child

	return path
}
