package limits_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/sops/sopstest"
	"example.com/fairlead/internal/addons/source"
)

const chartFile = "apiVersion: v2\nname: c\nversion: 1.0.0\n"

// BenchmarkKeysWithClusters resolves a definition for 30 clusters.
func BenchmarkKeysWithClusters(b *testing.B) {
	clusters := definition.ParseClusters("clusters.yaml", []byte("clusters:\n"+numbered(30, "- name: c%d\n")))

	for name, format := range map[string]string{"words": "    key%d: shop/web:80\n", "numbers": "    1%d: shop/web:80\n"} {
		b.Run(name, func(b *testing.B) {
			compareSizes(b, 300, func(keys int) func() {
				text := []byte(head + "clusters: all\nvalues:\n  tcp:\n" + numbered(keys, format))

				return func() {
					template, err := definition.ParseTemplate("x.yaml", text)
					must(b, err)

					for _, c := range clusters.All {
						_, err := template.Resolve(clusters, c.Name, nil)
						must(b, err)
					}
				}
			})
		})
	}
}

// BenchmarkKeysInSOPSFile renders an add-on that has one SOPS file, as `addon check` does.
func BenchmarkKeysInSOPSFile(b *testing.B) {
	const object = "apiVersion: v1\nmetadata: {name: a}\n"

	key := sopstest.NewKey(b)

	for _, c := range []struct{ name, start, format, fields string }{
		{"Secret", object + "kind: Secret\nstringData:\n", "  key%[1]d: password-%[1]d\n", "git: {path: m}"},
		{"ConfigMap", object + "kind: ConfigMap\ndata:\n", "  key%[1]d: password-%[1]d\n", "git: {path: m}"},
		{"short values", object + "kind: ConfigMap\ndata:\n", "  key%[1]d: v%[1]d\n", "git: {path: m}"},
		{"values file", "data:\n", "  key%[1]d: password-%[1]d\n", "git: {path: chart}\nvaluesFiles: [m/a.yaml]"},
	} {
		b.Run(c.name, func(b *testing.B) {
			d, err := definition.Parse("x.yaml", []byte("name: x\nnamespace: x\ndecryption: {secretRef: {name: age}}\n"+c.fields))
			must(b, err)

			compareSizes(b, 3000, func(keys int) func() {
				files := fstest.MapFS{
					"m/a.yaml":               {Data: []byte(key.Encrypt(b, "a.yaml", c.start+numbered(keys, c.format), "--encrypted-regex", "^(data|stringData)$"))},
					"chart/Chart.yaml":       {Data: []byte(chartFile)},
					"chart/templates/a.yaml": {Data: []byte(object + "kind: Secret\nstringData: {{ toYaml .Values.data | nindent 2 }}\n")},
				}

				return func() {
					_, err := (&source.Offline{AgeKeys: []byte(key.Identity)}).Render(b.Context(), d.Addon(), files)
					must(b, err)
				}
			})
		})
	}
}

// compareSizes reports the CPU time of a job with the given number of keys, and the factor by which it grows with ten
// times as many.
func compareSizes(b *testing.B, keys int, prepare func(keys int) func()) {
	b.Helper()

	small := prepare(keys)
	large := prepare(10 * keys)

	var smallCPU, largeCPU time.Duration

	for b.Loop() {
		// The small job runs ten times, so that both pay for their share of garbage collection.
		for range 10 {
			smallCPU += cpuOf(b, small) / 10
		}

		largeCPU += cpuOf(b, large)
	}

	b.ReportMetric(smallCPU.Seconds()/float64(b.N), "small-cpu-s")
	b.ReportMetric(float64(largeCPU)/float64(smallCPU), "ratio")
}

func cpuOf(t testing.TB, job func()) time.Duration {
	t.Helper()

	var before, after syscall.Rusage

	must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &before))
	job()
	must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &after))

	return time.Duration(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
}

// numbered returns the format, filled with each number below n.
func numbered(n int, format string) string {
	var text strings.Builder
	for i := range n {
		_, _ = fmt.Fprintf(&text, format, i)
	}

	return text.String()
}

func must(t testing.TB, err error) {
	t.Helper()

	if err != nil {
		t.Fatal(err)
	}
}
