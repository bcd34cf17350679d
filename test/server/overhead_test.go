//go:build soak && node

package server

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil"
)

const (
	crawlPages = 2000
	// batchPages is BATCH in fetch.py.
	batchPages = 100
)

func TestSoakNodeCaptureOverheadTimed(t *testing.T) {
	w := newWorkstation(t)

	// Capture costs time for each connection, and aiohttp-close opens the most.
	for _, client := range testutil.PickSize([]string{"aiohttp-close"}, []string{"aiohttp", "aiohttp-close"}) {
		ratios := make([]float64, 11)
		for i := range ratios {
			ratios[i] = w.measureOverhead(t, client)
		}

		slices.Sort(ratios)
		t.Logf("%s: capture takes %.3f times as long", client, ratios)

		if median := ratios[len(ratios)/2]; median > 1.05 {
			t.Errorf("%s: capture takes %.3f times as long, want at most 1.05", client, median)
		}
	}

	w.checkOwnAddressUnseen(t)
}

// measureOverhead returns how many times as long a crawl takes with capture as without, from its start to its exit.
//
// A shared machine's speed drifts by far more than the overhead within the seconds that a crawl takes. So the two crawls
// alternate after each batch, and meet the same drift.
func (w *workstation) measureOverhead(t *testing.T, client string) float64 {
	captured := w.newTimedCrawl(t, "", client)
	// Without capture, the client must use the variables.
	plain := w.newTimedCrawl(t, "--no-capture", client+"-env")
	order := []*timedCrawl{captured, plain}

	for range crawlPages / batchPages {
		for _, crawl := range order {
			crawl.runBatch(t)
		}

		slices.Reverse(order)
	}

	return captured.took.Seconds() / plain.took.Seconds()
}

// timedCrawl is a run of fetch.py that waits between its batches.
type timedCrawl struct {
	cmd     *exec.Cmd
	input   io.Writer
	output  *bufio.Scanner
	notices strings.Builder

	pages int
	// took excludes the waits between batches.
	took time.Duration
}

func (w *workstation) newTimedCrawl(t *testing.T, flags, library string) *timedCrawl {
	line := fmt.Sprintf("%s%s %s -- tools/python-clients/bin/python fetch.py %s %s %d", w.user, w.connect, flags, library, siteURL, crawlPages)
	c := &timedCrawl{cmd: w.command(line)}
	c.cmd.Stderr = &c.notices

	input, err := c.cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}

	output, err := c.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}

	c.input = input
	c.output = bufio.NewScanner(output)

	// After a failure, the crawl exits at its next write to the closed pipe.
	t.Cleanup(func() {
		_ = input.Close()
		_ = output.Close()
		_ = c.cmd.Wait()
	})

	return c
}

// runBatch fetches the next batch. It starts the crawl before the first, and waits for its exit after the last.
func (c *timedCrawl) runBatch(t *testing.T) {
	started := time.Now()

	if c.pages == 0 {
		if err := c.cmd.Start(); err != nil {
			t.Fatal(err)
		}
	}

	_, _ = io.WriteString(c.input, "\n") // if this fails, the pages are missing

	want := c.pages + batchPages
	for c.pages < want && c.output.Scan() {
		c.pages++
	}

	if c.pages < want || c.pages == crawlPages {
		if err := c.cmd.Wait(); err != nil || c.pages < want {
			t.Fatalf("the crawl exited after %d of %d pages: %v\n%s", c.pages, crawlPages, err, &c.notices)
		}
	}

	c.took += time.Since(started)
}
