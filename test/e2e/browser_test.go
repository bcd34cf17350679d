//go:build verify

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const desktopWidth, desktopHeight = 1360, 830

// headlessShell is Chromium without its own user interface, which the full browser renders even when it is headless.
// Debian's script in /usr/bin does not exec the program, so killing the script would leave the browser running.
const headlessShell = "/usr/lib/chromium/chromium-headless-shell"

// brokenWords lists the words and IPv4 addresses in the tables of a proxy page that span two lines.
const brokenWords = `[...document.querySelectorAll(".egress td, .egress td *")].flatMap(e => [...e.childNodes]).filter(n => n.nodeType === Node.TEXT_NODE)
	.flatMap(n => [...n.data.matchAll(/\d+(\.\d+){3}|[A-Za-z]{2,}/g)].filter(word => {
		const range = new Range();
		range.setStart(n, word.index);
		range.setEnd(n, word.index + word[0].length);
		return new Set([...range.getClientRects()].map(r => r.top)).size > 1;
	}).map(word => word[0]))`

// browser is headless Chromium that can reach only loopback.
type browser struct {
	t   *testing.T
	ctx context.Context
}

func newBrowser(t *testing.T) *browser {
	t.Helper()
	ctx, stop := chromedp.NewExecAllocator(context.WithoutCancel(t.Context()), append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(lightestChromium(t)), chromedp.DisableGPU, chromedp.StartTimeout(2*time.Minute),
		chromedp.Flag("no-sandbox", os.Geteuid() == 0), chromedp.Flag("no-proxy-server", true), chromedp.Flag("disable-quic", true),
		chromedp.Flag("disable-background-networking", true), chromedp.Flag("disable-component-update", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
	)...)
	t.Cleanup(stop)
	ctx, closeTab := chromedp.NewContext(ctx)
	t.Cleanup(closeTab)
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(desktopWidth, desktopHeight)); err != nil {
		t.Fatalf("start Chromium: %v", err)
	}
	return &browser{t, ctx}
}

// lightestChromium returns the path of the headless shell, or of the full browser on a system without Debian's package.
func lightestChromium(t *testing.T) string {
	t.Helper()

	if _, err := os.Stat(headlessShell); err == nil {
		return headlessShell
	}

	return localtest.Program(t, "chromium")
}

func browse[T any](b *browser, action chromedp.Action[T]) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, time.Minute)
	defer cancel()
	result, err := chromedp.Run(ctx, action)
	if err != nil {
		b.t.Fatalf("browser: %v\n%s", err, b.text())
	}
	return result
}

// text returns the visible text of the page, or the error message if the page cannot be read.
func (b *browser) text() string {
	ctx, cancel := context.WithTimeout(b.ctx, 20*time.Second)
	defer cancel()
	text, err := chromedp.Run(ctx, chromedp.Evaluate[string](`new Promise(done => setTimeout(() => done(document.body.innerText), 100))`, chromedp.EvalAwaitPromise))
	if err != nil {
		return err.Error()
	}
	return text
}

func (b *browser) open(page string, words ...string) {
	b.t.Helper()
	browse(b, chromedp.Navigate(page))
	b.await(words...)
}

// await waits until the page shows all words. It does not reload, except after the Temporal
// UI's error page, which never retries.
func (b *browser) await(words ...string) {
	b.t.Helper()
	eventually.Sees(b.t, fmt.Sprintf("the page shows %q", words), time.Minute, func() (bool, string) {
		text := b.text()
		if strings.HasPrefix(strings.TrimSpace(text), "500") {
			browse(b, chromedp.Reload())
		}
		return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(text, w) }), text
	})
}

// click follows a link or submits a form, and awaits the words on the next page. One script
// finds and clicks the element, because a live update can replace it at any time.
func (b *browser) click(selector string, words ...string) {
	b.t.Helper()
	browse(b, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.RunResponse(ctx, chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`document.querySelector(%q).click()`, selector)))
		return err
	}))
	b.await(words...)
}

func (b *browser) fill(name, value string) {
	b.t.Helper()
	browse(b, chromedp.Evaluate[string](fmt.Sprintf(`document.getElementsByName(%q)[0].value = %q`, name, value)))
}

func (b *browser) value(name string) string {
	b.t.Helper()
	return browse(b, chromedp.Evaluate[string](fmt.Sprintf(`document.getElementsByName(%q)[0].value`, name)))
}

func (b *browser) screenshot(file string) {
	b.t.Helper()
	if err := os.WriteFile(file, browse(b, chromedp.FullScreenshot(100)), 0o600); err != nil {
		b.t.Fatal(err)
	}
}

// checkLayout fails if the page is wider than a phone, or breaks words there. If $FAIRLEAD_SCREENSHOTS names a
// directory, it saves the page there in both themes and at phone width.
func (b *browser) checkLayout(name string) {
	b.t.Helper()
	save := func(theme, suffix string) {
		if dir := os.Getenv("FAIRLEAD_SCREENSHOTS"); dir != "" {
			browse(b, chromedp.Evaluate[string](fmt.Sprintf(`document.documentElement.dataset.theme = %q`, theme)))
			b.screenshot(filepath.Join(dir, name+suffix+".png"))
		}
	}
	save("dark", "-dark")
	save("light", "-light")
	const phoneWidth = 390
	browse(b, chromedp.EmulateViewport(phoneWidth, desktopHeight))
	eventually.Until(b.t, "the page is resized", func() bool { return browse(b, chromedp.Evaluate[int](`innerWidth`)) == phoneWidth })
	if width := browse(b, chromedp.Evaluate[int](`document.documentElement.scrollWidth`)); width > phoneWidth {
		b.t.Errorf("page %s is %d pixels wide on a phone", name, width)
	}

	if broken := browse(b, chromedp.Evaluate[[]string](brokenWords)); len(broken) > 0 {
		b.t.Errorf("on a phone, page %s breaks the words %q", name, broken)
	}
	save("light", "-phone")
	browse(b, chromedp.EmulateViewport(desktopWidth, desktopHeight))
}
