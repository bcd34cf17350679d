package render_test

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/render"
)

// exactValues parses a values file in testdata, with exact integers.
func exactValues(t *testing.T, name string) map[string]any {
	t.Helper()
	text, err := os.ReadFile(valuesFile(name))
	if err != nil {
		t.Fatal(err)
	}
	values, err := render.Values(text)
	if err != nil {
		t.Fatal(err)
	}
	return values
}

func withValues(values map[string]any) func(*render.Request) {
	return func(r *render.Request) { r.Values = values }
}

func TestValuesHaveExactIntegers(t *testing.T) {
	want := map[string]any{
		"count":    int64(9007199254740993),
		"small":    5.0,
		"negative": int64(-1000000),
		"list":     []any{map[string]any{"deep": int64(2000000)}},
		"float":    1.5,
		"beyond":   1.2345678901234568e+29,
	}
	if diff := cmp.Diff(want, exactValues(t, "numbers")); diff != "" {
		t.Errorf("values (-want +got):\n%s", diff)
	}
}

func TestTemplatesPrintLargeIntegersExactly(t *testing.T) {
	data := dataOf(t, "numbers", exactValues(t, "numbers"))
	if data["plain"] != "9007199254740993" || data["int"] != "9007199254740993" {
		t.Errorf("2^53+1 is %q, as an int64 %q", data["plain"], data["int"])
	}
	if !strings.Contains(data["yaml"], "count: 9007199254740993\n") {
		t.Errorf("2^53+1 is in YAML:\n%s", data["yaml"])
	}
}

func TestChartsThatNeedFloatsGetThem(t *testing.T) {
	for chart, want := range map[string]string{"formats": "1000000", "compares": "true"} {
		if got := dataOf(t, chart, exactValues(t, "million"))["plain"]; got != want {
			t.Errorf("chart %s: got %q, want %q", chart, got, want)
		}
	}
}

func TestRenderDoesNotModifyValues(t *testing.T) {
	values := exactValues(t, "parent")
	before, err := json.Marshal(values)
	if err != nil {
		t.Fatal(err)
	}
	setOf(t, "parent", withValues(values))
	after, err := json.Marshal(values)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(before), string(after)); diff != "" {
		t.Errorf("the render changed the values (-before +after):\n%s", diff)
	}
}

func TestRenderDoesNotModifySource(t *testing.T) {
	source, err := render.Directory(chartDir("parent"))
	if err != nil {
		t.Fatal(err)
	}
	req := render.Request{Release: "shop", Namespace: "trade"}
	if req.Capabilities, err = render.Offline("", nil); err != nil {
		t.Fatal(err)
	}
	var texts []string
	for _, values := range []map[string]any{nil, exactValues(t, "parent"), nil} {
		req.Values = values
		result, err := render.Chart(t.Context(), source, req)
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, result.Text(true))
	}
	if texts[0] == texts[1] {
		t.Error("the values between made no difference")
	}
	if diff := cmp.Diff(texts[0], texts[2]); diff != "" {
		t.Errorf("a render between left something behind (-first +third):\n%s", diff)
	}
}

func TestConcurrentRendersAreIndependent(t *testing.T) {
	source, err := render.Directory(chartDir("parent"))
	if err != nil {
		t.Fatal(err)
	}
	caps, err := render.Offline("", nil)
	if err != nil {
		t.Fatal(err)
	}
	values := exactValues(t, "parent")
	texts := make(chan string)
	for i := range 16 {
		req := render.Request{Release: "shop", Namespace: "trade", Capabilities: caps}
		if i%2 == 1 {
			req.Values = values
		}
		go func() {
			result, err := render.Chart(t.Context(), source, req)
			if err != nil {
				texts <- err.Error()
				return
			}
			texts <- result.Text(true)
		}()
	}
	count := map[string]int{}
	for range 16 {
		count[<-texts]++
	}
	for text, n := range count {
		if n != 8 {
			t.Errorf("%d of 16 renders are\n%s", n, text)
		}
	}
}

func TestUndeclaredSubchartOrderIsDeterministic(t *testing.T) {
	var first string
	for range 10 {
		result, err := renderChart(t, "undeclared", nil)
		if err != nil {
			t.Fatal(err)
		}
		if first == "" {
			first = result.Text(false)
		}
		if diff := cmp.Diff(first, result.Text(false)); diff != "" {
			t.Fatalf("the output is not deterministic (-first +later):\n%s", diff)
		}
	}
}

// dataOf returns the data of the chart's only ConfigMap.
func dataOf(t *testing.T, chart string, values map[string]any) map[string]string {
	t.Helper()
	objects := setOf(t, chart, withValues(values)).Objects
	if len(objects) != 1 {
		t.Fatalf("chart %s makes %d objects", chart, len(objects))
	}
	data := map[string]string{}
	in, _ := objects[0].Object["data"].(map[string]any)
	for k, v := range in {
		data[k], _ = v.(string)
	}
	return data
}

// Dropping the value instead would install something that the user did not specify.
func TestNumberBeyondFloatRangeIsRejected(t *testing.T) {
	digits := strings.Repeat("7", 310)
	_, err := renderChart(t, "formats", withValues(map[string]any{"count": int64(1_000_000), "big": json.Number(digits)}))
	if err == nil || !strings.Contains(err.Error(), "put it in quotes") {
		t.Fatalf("got error %v, want one that says what to do", err)
	}
	if strings.Contains(err.Error(), digits) {
		t.Errorf("the error quotes the value: %v", err)
	}
}
