//go:build soak

package render_test

import "testing"

func TestSoakSameBytesAsHelmForPackagedCharts(t *testing.T) { compareCharts(t, packaged) }
