package crawl

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"example.com/fairlead/deploy/local/child"
)

// crawlTimeout stops a client. The pages that it has not fetched by then are lost.
const crawlTimeout = 10 * time.Minute

// client is a program that crawls the site. It prints "STATUS BYTES RETRIES ERROR" for each page. If it is slow to
// load, it first prints "start", which restarts the clock.
type client struct {
	name  string
	pages int
	// command's first element is relative to the directory of the test programs if it has a slash.
	command []string
}

// The clients that use HTTP/2 fetch fewer pages, because they send them all through one tunnel.
var clients = []client{
	{"curl", 2000, []string{"sh", "testdata/curl.sh", "--http1.1"}},
	{"scrapy", 2000, []string{"./scrapy", "runspider", "testdata/spider.py"}},
	{"aiohttp", 2000, []string{"python-clients/python", "testdata/crawl.py", "aiohttp"}},
	{"httpx", 2000, []string{"python-clients/python", "testdata/crawl.py", "httpx"}},
	{"node", 2000, []string{"playwright/node", "testdata/fetch.js"}},
	{"chromium", 300, []string{"playwright/node", "testdata/chromium.js"}},
	{"multiplex", 300, []string{"sh", "testdata/curl.sh"}},
}

type job struct {
	// proxy is nil if wrapper is set, which is a command that runs the client and configures its proxy.
	proxy        *url.URL
	wrapper, env []string
	caFile, dir  string
	// Only curl and Scrapy support a method other than GET.
	host, method                 string
	pages, pageSize, concurrency int
}

// tally is what the client saw of a crawl.
type tally struct {
	started time.Time
	elapsed time.Duration
	// repeated counts the pages that arrived only after the client's own retries.
	lost, repeated int
	// errors counts the lost pages by cause.
	errors map[string]int
	// err is set if the client itself failed.
	err error
}

func (c client) crawl(ctx context.Context, j job) tally {
	ctx, cancel := context.WithTimeout(ctx, crawlTimeout)
	defer cancel()
	cmd := c.prepare(ctx, j)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	lines := bufio.NewScanner(must(cmd.StdoutPipe()))
	if err := cmd.Start(); err != nil {
		return tally{err: fmt.Errorf("start %s: %w; run `deploy/tools/setup.sh bench`", c.name, err)}
	}
	t := tally{lost: j.pages, errors: map[string]int{}, started: time.Now()}
	var reported int
	for lines.Scan() {
		if lines.Text() == "start" {
			t.started = time.Now()
			continue
		}
		reported++
		t.elapsed = time.Since(t.started)
		t.count(lines.Text(), j.pageSize)
	}
	// The exit status is not enough: curl's is that of a failed page.
	switch err := cmd.Wait(); {
	case reported == j.pages:
	case ctx.Err() != nil:
		t.elapsed = time.Since(t.started)
		t.errors["not fetched in time"] = j.pages - reported
	default:
		t.err = fmt.Errorf("%s reported %d of %d pages (exit: %s):\n%s", c.name, reported, j.pages, fmt.Sprint(err), &stderr)
	}
	return t
}

func (c client) prepare(ctx context.Context, j job) *exec.Cmd {
	bin := os.Getenv("FAIRLEAD_BIN")
	if bin == "" {
		bin = must(filepath.Abs("../../.bin"))
	}
	program := c.command[0]
	if strings.Contains(program, "/") {
		program = filepath.Join(bin, program)
	}

	// The client gets a process group, so that a timeout also stops it under a wrapper.
	command := slices.Concat(j.wrapper, []string{program}, c.command[1:])
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.SysProcAttr = child.Attributes(syscall.SIGKILL)
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }

	// The caller's own proxy settings must not reach the client.
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + j.dir, "TMPDIR=" + j.dir, "BIN=" + bin, "PYTHONDONTWRITEBYTECODE=1", "PYTHONUNBUFFERED=1",
		"SITE=https://" + j.host, "METHOD=" + j.method, "PAGES=" + strconv.Itoa(j.pages), "CONCURRENCY=" + strconv.Itoa(j.concurrency),
	}
	cmd.Env = append(cmd.Env, j.env...)

	if j.proxy != nil {
		cmd.Env = append(cmd.Env, "https_proxy="+j.proxy.String(), "SSL_CERT_FILE="+j.caFile, "NODE_EXTRA_CA_CERTS="+j.caFile, "REQUESTS_CA_BUNDLE="+j.caFile)
	}

	return cmd
}

// count adds a line of the client's output.
func (t *tally) count(line string, pageSize int) {
	fields := strings.Fields(line)
	switch {
	case len(fields) < 3:
		t.errors["unexpected output: "+line]++
	case len(fields) > 3:
		t.errors[strings.Join(fields[3:], " ")]++
	case fields[0] != "200":
		t.errors["status "+fields[0]]++
	case fields[1] != strconv.Itoa(pageSize):
		t.errors["incomplete body"]++
	default:
		t.lost--
		if fields[2] != "0" {
			t.repeated++
		}
	}
}
