//go:build verify

package e2e

import (
	"fmt"
	"maps"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chromedp/chromedp"
)

// jargon matches what a user of `fairlead server` has never typed: paths in objects and files, patterns and variables.
var jargon = regexp.MustCompile(`spec\.|\^[\[h]|KUBERNETES_|example\.com|Invalid value|byteLimit|quota of|process\.|hetzner\.|ec2\.|line \d|JSON number`)

// wrongFlags has a wrong value for the flags of each command. LIST is a file.
var wrongFlags = map[string]string{
	"pool set hetzner": "provider=nope replicas=-1 min=9 max=0 wake-to=-1 idle-after=1ms max-leases=200000 replace-after-bans=-1 ban-window=1ms probe-interval=48h " +
		"currency=€ reset-day=40 daily-limit=1,5GB monthly-limit=lots",
	"pool set vendor":               "price-per-gb=3,50 price-per-hour=$1 price-per-month=-1 exclude=192.0.2.1 include=192.0.2.1",
	"pool import other LIST":        "probe-url=x max-leases=200000",
	"token create other":            "scope=admin namespace=A max-leases=-1 max-waiting=-1 daily-bytes=1,5GB monthly-bytes=lots reset-day=40",
	"token set shop":                "scope=admin daily-bytes=lots",
	"sites set shop.example":        "per-minute=-1 per-proxy-per-minute=-1 max-concurrent=-1 requests-per-tunnel=-1 retry-after=x pool=a,b ban-status=7 ban-header=a,b",
	"provider add other --type own": "addresses=x",
	"provider set hetzner":          "locations=X allowed-clients=x",
}

// wrongInputs has a wrong value for the inputs of each form. Those in the form's URL are right.
var wrongInputs = map[string]string{
	"create-pool?name=other&provider=hetzner":            "name=A name=vendor namespace=A replicas=1.5 max=0",
	"size-pool?namespace=default&name=hetzner":           "replicas=1,000 replaceAfterBans=-1 banWindow=x",
	"size-pool?namespace=default&name=hetzner&replicas=": "min=9 wakeTo=-1 max=0 idleAfter=1d",
	"tune-pool?namespace=default&name=vendor":            "maxLeases=-1 probeInterval=1ms",
	"price-pool?namespace=default&name=vendor":           "currency=€ currency= pricePerGB=3,50 pricePerHour=x pricePerMonth=x dailyLimit=5 monthlyLimit=lots resetDay=40",
	"exclude-proxy?namespace=default&name=vendor":        "exclude=192.0.2.1",
	"include-proxy?namespace=default&name=vendor":        "include=192.0.2.1",
	"create-token?name=other":                            "name=a/b name=shop maxLeases=-1 dailyBytes=x monthlyBytes=1,5GB namespaces=A",
	"change-token?name=shop":                             "scopes=admin maxLeases=x dailyBytes=x monthlyBytes=x namespaces=A",
	"limit-site?target=shop.example&maxConcurrent=1":     "target=a/b perMinute=0,5 perProxyPerMinute=0 maxConcurrent=1.5",
	"change-site?target=127.0.0.1":                       "perMinute=-1",
	"ban-page?target=shop.example&banBody=x":             "banStatus=7 banStatus=x banHeader=a,b",
	"add-own?type=own&name=other&addresses=127.0.0.9":    "name=A name=hetzner addresses=x allowDestinations=x",
	"add-hetzner?type=hetzner&name=other&credential=x&allowedClients=127.0.0.1&endpoint=http://127.0.0.1:1": "credential=a/b locations=X allowedClients=x endpoint=x",
	"add-ec2?type=ec2&name=other&region=eu-west-1&accessKeyID=A&credential=x&endpoint=http://127.0.0.1:1":   "region=X",
	"add-gcp?type=gcp&name=other&endpoint=http://127.0.0.1:1":                                               "credential=x",
	"change-hetzner?name=hetzner":                  "locations=X allowedClients=x",
	"add-alert?name=other&url=http://127.0.0.1:1/": "name=A url=x",
}

// checkSlips requires the pools hetzner and vendor, the token shop, and an entry for the site 127.0.0.1.
func (s *stack) checkSlips(b *browser) {
	dir := s.t.TempDir()
	write(s.t, dir, map[string]string{"list": "127.0.0.1:1"})
	list := filepath.Join(dir, "list")

	for _, command := range slices.Sorted(maps.Keys(wrongFlags)) {
		flags := wrongFlags[command]

		for flag := range strings.FieldsSeq(flags) {
			line := strings.Replace(command, "LIST", list+" --kubeconfig "+s.kubeconfig, 1) + " --" + flag
			name, _, _ := strings.Cut(flag, "=")

			out, err := s.tryFairlead(strings.Fields(line)...)
			if err == nil || !strings.Contains(out, "fairlead: --"+name+": ") || jargon.MatchString(out) {
				s.t.Errorf("fairlead %s printed %q with error %v, want a failure that names only the flag", line, out, err)
			}
		}
	}

	for _, form := range slices.Sorted(maps.Keys(wrongInputs)) {
		inputs := wrongInputs[form]

		for input := range strings.FieldsSeq(inputs) {
			name, value, _ := strings.Cut(input, "=")

			if marked, message := b.postWrong(form, name, value); marked != name || message == "" || jargon.MatchString(message) {
				s.t.Errorf("form %s with %s marks %q with %q", form, input, marked, message)
			}
		}
	}

	s.refuses("has a comma", "pool set vendor --price-per-gb 3,50")
	s.prints("currency: EUR\n  dailyLimit: 2GiB", "pool set vendor --currency eur --daily-limit 2gib")

	// No server has announced itself in this home directory.
	for _, line := range []string{"pool import vendor " + list, "backup " + filepath.Join(dir, "backup")} {
		cmd := exec.Command(program, strings.Fields(line)...) // #nosec G204 -- the program under test
		cmd.Env = []string{"HOME=" + dir}

		if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), "start it") || jargon.Match(out) {
			s.t.Errorf("without a server, fairlead %s printed %q, want advice to start it", line, out)
		}
	}
}

// postWrong posts a form with one input changed, without leaving the page. It returns the name of the input that the
// response marks, and the message beside it.
func (b *browser) postWrong(form, name, value string) (marked, message string) {
	b.t.Helper()

	_, query, _ := strings.Cut(form, "?")
	values, _ := url.ParseQuery(query)
	values.Set(name, value)

	got := browse(b, chromedp.Evaluate[[2]string](fmt.Sprintf(`(async (path, typed) => {
		const load = async (init) => new DOMParser().parseFromString(await (await fetch(path, init)).text(), "text/html");
		const body = new URLSearchParams(new FormData((await load()).querySelector("main form.stack")));
		for (const [name, value] of new URLSearchParams(typed)) body.set(name, value);
		const page = await load({method: "POST", body});
		const input = page.querySelector("[aria-invalid]");
		return [input?.name ?? "", page.getElementById(input?.getAttribute("aria-describedby"))?.textContent ?? page.querySelector("[role=alert]")?.textContent ?? ""];
	})(%q, %q)`, "/forms/"+form, values.Encode()), chromedp.EvalAwaitPromise))

	return got[0], got[1]
}
