package console

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/text"
)

// Dimensions of a chart in SVG units. The SVG is stretched to fit its box; labels are HTML, so they are not
// distorted.
const (
	chartHeight = 100
	columnWidth = 10
	barWidth    = 8
)

// chart is one metric over time.
type chart struct {
	Title string
	// Figure is the metric's value over the whole window. Top is the label at the top of the y axis.
	Figure, Top string
	Width       int
	// Uncounted is the width of the part of the window before the API started counting traffic.
	Uncounted int
	Layers    []layer
	Tips      []tip
}

// layer is one series of stacked bars, or a line.
type layer struct {
	Name, Tone string
	Total      string
	Path       string
	Line       bool

	value func(client.TrafficCounts) (v float64, known bool)
}

// tip is the tooltip of a column.
type tip struct {
	X    int
	Text string
}

// metric defines a chart. Its layers are either stacked bars or a single line.
type metric struct {
	title  string
	format func(float64) string
	// top, if not 0, is the fixed maximum of the y axis.
	top    float64
	layers []layer
}

type counts = client.TrafficCounts

func bars(name, tone string, value func(counts) int64) layer {
	return layer{Name: name, Tone: tone, value: func(c counts) (float64, bool) { return float64(value(c)), true }}
}

var (
	requestsChart = metric{title: "Requests and tunnels", format: func(v float64) string { return number(int64(v)) }, layers: []layer{
		bars("succeeded", "good", func(c counts) int64 { return c.Succeeded }),
		bars("tunnels", "busy", func(c counts) int64 { return c.Tunnels }),
		bars("HTTP errors", "idle", func(c counts) int64 { return c.HTTPErrors }),
		bars("rate-limited", "warn", func(c counts) int64 { return c.RateLimited }),
		bars("banned", "bad", func(c counts) int64 { return c.Banned }),
		bars("failed", "lost", func(c counts) int64 { return c.Failed + c.TunnelsFailed }),
	}}
	successChart = metric{title: "Success rate", top: 1, format: func(v float64) string { return text.Percent(v, true) }, layers: []layer{
		{Tone: "good", Line: true, value: counts.SuccessRate},
	}}
	bansChart = metric{title: "Bans and rate limits", format: func(v float64) string { return number(int64(v)) }, layers: []layer{
		bars("banned", "bad", func(c counts) int64 { return c.Banned }),
		bars("rate-limited", "warn", func(c counts) int64 { return c.RateLimited }),
	}}
	dataChart = metric{title: "Body bytes", format: func(v float64) string { return text.Bytes(int64(v)) }, layers: []layer{
		bars("received", "busy", func(c counts) int64 { return c.BytesReceived }),
		bars("sent", "idle", func(c counts) int64 { return c.BytesSent }),
	}}
	latencyChart = metric{title: "Mean latency", format: text.Millis, layers: []layer{
		{Tone: "busy", Line: true, value: func(c counts) (float64, bool) { return c.LatencyMillis, c.LatencyMillis > 0 }},
	}}
	waitChart = metric{title: "Mean wait for a lease", format: text.Millis, layers: []layer{
		{Tone: "warn", Line: true, value: func(c counts) (float64, bool) { return c.WaitMillis, c.WaitMillis > 0 }},
	}}
	refusalsChart = metric{title: "Refused by the gateway", format: func(v float64) string { return number(int64(v)) }, layers: []layer{
		bars("refused", "bad", func(c counts) int64 { return c.Refused }),
	}}
)

func (m metric) chart(t *client.Traffic) chart {
	step := time.Duration(t.StepSeconds) * time.Second
	c := chart{Title: m.title, Figure: "–", Width: len(t.Points) * columnWidth, Uncounted: max(0, int(t.CountingSince.Sub(t.From)/step)) * columnWidth}
	if total, known := m.sum(t.Total); known {
		c.Figure = m.format(total)
	}
	top := m.top
	for i, point := range t.Points {
		if v, known := m.sum(point); known && (v > 0 || m.layers[0].Line) {
			top = max(top, roundUp(v))
			c.Tips = append(c.Tips, tip{i * columnWidth, t.From.Add(time.Duration(i)*step).Format("15:04 UTC: ") + m.describe(point)})
		}
	}
	if top == 0 {
		return c
	}
	c.Top = m.format(top)
	stacked := make([]float64, len(t.Points))
	for _, l := range m.layers {
		if total, _ := l.value(t.Total); total > 0 || l.Line {
			at := func(column int) (float64, bool) { return l.value(t.Points[column]) }
			l.Total, l.Path = m.format(total), l.draw(at, chartHeight/top, stacked)
			c.Layers = append(c.Layers, l)
		}
	}
	return c
}

func (m metric) sum(c counts) (sum float64, known bool) {
	for _, l := range m.layers {
		var v float64
		v, known = l.value(c)
		sum += v
	}
	return sum, known
}

func (m metric) describe(c counts) string {
	var parts []string
	for _, l := range m.layers {
		if v, _ := l.value(c); v > 0 || l.Line {
			parts = append(parts, strings.TrimSpace(m.format(v)+" "+l.Name))
		}
	}
	return strings.Join(parts, ", ")
}

// draw returns the layer's SVG path. `stacked` holds the total height of the earlier layers' bars in each column.
// Each new bar starts at that height, and draw adds the bar's height to the total.
func (l layer) draw(value func(column int) (v float64, known bool), scale float64, stacked []float64) string {
	var path strings.Builder
	joined := false
	for i := range stacked {
		v, known := value(i)
		switch x, height := i*columnWidth, v*scale; {
		case l.Line && known && joined:
			fmt.Fprintf(&path, "L%d %.1f", x+columnWidth/2, chartHeight-height)
		case l.Line && known: // the zero-length segment h0 draws an isolated point as a dot
			fmt.Fprintf(&path, "M%d %.1fh0", x+columnWidth/2, chartHeight-height)
		case v > 0:
			height = max(height, 1) // a single ban must be visible among many successes
			fmt.Fprintf(&path, "M%d %.1fh%dv-%.1fh-%[3]dz", x+1, chartHeight-stacked[i], barWidth, height)
			stacked[i] += height
		}
		joined = known
	}
	return path.String()
}

// roundUp rounds v up to one significant digit, for the maximum of an axis.
func roundUp(v float64) float64 {
	if v <= 0 {
		return 0
	}
	unit := math.Pow(10, math.Floor(math.Log10(v)))
	return math.Ceil(v/unit) * unit
}

// number formats n with thousands separators.
func number(n int64) string {
	digits := strconv.FormatInt(n, 10)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}
