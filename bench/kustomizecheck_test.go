package bench

import (
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
)

// BenchmarkKustomizeCheck compares `fairlead addon check` with `kustomize build`, for 1,000 objects in as many files. The
// base only lists them. The overlay adds a namespace, a name prefix, a label and an image tag.
//
// x-kustomize is the ratio of the median CPU times, with child processes, in alternating runs.
func BenchmarkKustomizeCheck(b *testing.B) {
	const objects, runs = 1000, 5

	files := map[string]string{}

	for i := range objects / len(smallBase) {
		for name, text := range smallBase {
			files[fmt.Sprintf("base/%d-%s", i, name)] = strings.ReplaceAll(text, "web", numbered("web", i))
		}
	}

	files["base/kustomization.yaml"] = "resources:\n" + strings.ReplaceAll(strings.Join(slices.Sorted(maps.Keys(files)), "\n"), "base/", "- ")
	files["overlay/kustomization.yaml"] = "resources: [../base]\nnamespace: shop\nnamePrefix: o-\nlabels: [{pairs: {team: a}}]\nimages: [{name: web-00001, newTag: v2}]\n"

	for _, dir := range []string{"base", "overlay"} {
		files["addons/"+dir+"/shop.yaml"] = "name: shop\nnamespace: shop\ngit: {path: " + dir + "}\n"
	}

	root := testutil.NewGitRepo(b, files).Git("rev-parse", "--show-toplevel")

	for _, dir := range []string{"base", "overlay"} {
		b.Run(dir, func(b *testing.B) {
			var ours, theirs []time.Duration

			for range runs {
				ours = append(ours, cpuTimeOf(b, root, "1000 objects", fairlead(b), "addon", "check", "addons/"+dir))
				theirs = append(theirs, cpuTimeOf(b, root, "kind: Deployment", localtest.Program(b, "kustomize"), "build", dir))
			}

			slices.Sort(ours)
			slices.Sort(theirs)
			b.ReportMetric(0, "ns/op") // would include both
			b.ReportMetric(millis(percentile(ours, 50)), "ms-cpu")
			b.ReportMetric(millis(percentile(theirs, 50)), "kustomize-ms-cpu")
			b.ReportMetric(float64(percentile(ours, 50))/float64(percentile(theirs, 50)), "x-kustomize")
		})
	}
}

// cpuTimeOf runs a command in dir, which must print want. It returns the CPU time, with that of the children that the
// command has waited for.
func cpuTimeOf(b *testing.B, dir, want, program string, args ...string) time.Duration {
	cmd := exec.CommandContext(b.Context(), program, args...)
	cmd.Dir = dir

	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), want) {
		b.Fatalf("%s: %v\n%.2000s", cmd, err, out)
	}

	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}
