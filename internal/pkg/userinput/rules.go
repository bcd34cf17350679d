package userinput

import (
	"encoding/json"
	"fmt"
	"math"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

const (
	wantURL = "the URL must start with http:// or https://"
	// wantPoint does not suggest a value, because 1,000 may be one or a thousand.
	wantPoint = "%q has a comma; write decimals with a point, such as %s, and thousands without a separator"
)

// rule returns what is wrong with a JSON value, or "". An empty text is never wrong, because it removes a setting.
type rule func(json.RawMessage) string

var (
	decimal = regexp.MustCompile(`^[0-9]{1,9}([.][0-9]{1,9})?$`)

	price     = each(checkPrice)
	byteSize  = each(checkSize)
	duration  = each(checkDuration)
	link      = each(checkURL)
	networks  = each(checkNetwork)
	poolSize  = whole(0, 20_000)
	aboveZero = each(checkAboveZero)
)

// rules describe the valid values of the fields of all requests that change a setting.
var rules = map[string]rule{
	"replicas": poolSize, "min": poolSize, "wakeTo": poolSize, "max": whole(1, 20_000),
	"maxLeases": whole(0, 100_000), "maxWaiting": whole(0, 100_000), "replaceAfterBans": whole(0, 10_000), "resetDay": whole(0, 31),
	"idleAfter": duration, "banWindow": duration, "probeInterval": each(checkProbeInterval), "refreshInterval": duration,

	"currency":   matching(`^[A-Z]{3,8}$`, "the code of a currency, such as USD or EUR"),
	"pricePerGB": price, "pricePerHour": price, "pricePerMonth": price,
	"dailyLimit": byteSize, "monthlyLimit": byteSize, "dailyBytes": byteSize, "monthlyBytes": byteSize,

	"name":       matching(`^[-._@a-zA-Z0-9]{1,63}$`, "a name of up to 63 letters, digits and ._@-"),
	"scopes":     matching(`^(crawler|read|operator)$`, "crawler, read or operator"),
	"namespaces": matching(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`, "a name of lower-case letters, digits and hyphens"),

	"perMinute": aboveZero, "perProxyPerMinute": aboveZero, "maxConcurrent": whole(1, math.MaxInt32), "requestsPerTunnel": whole(1, math.MaxInt32),
	"retryAfter": matching(`^(proxy|site)$`, "proxy or site"),
	"pool":       matching(`^[^\pC\pZ,=]+$`, "a pool such as cheap, alternatives such as a|b, or an order such as own>vendor"),
	"banStatus":  whole(200, 999),
	"banHeader":  each(checkHeader),

	"allowedClients": networks, "allowDestinations": networks, "addresses": each(checkRange),
	"locations": matching(`^[a-z][-a-z0-9]*$`, "a location such as fsn1"),
	"region":    matching(`^[a-z]+(-[a-z]+)+-[0-9]+$`, "a region such as eu-central-1"),
	"subnets":   matching(`^subnet-[0-9a-f]+$`, "the ID of a subnet, such as subnet-0a1b2c3d"),
	"endpoint":  link, "link": link, "url": link, "probeURL": link,
}

// each returns a rule that checks a value, or each item of a list.
func each[T string | float64](check func(T) string) rule {
	return func(value json.RawMessage) string {
		var items []T

		isList := strings.HasPrefix(string(value), "[")
		if !isList {
			value = slices.Concat([]byte("["), value, []byte("]"))
		}

		if string(value) == "[null]" || string(value) == `[""]` || json.Unmarshal(value, &items) != nil {
			return ""
		}

		for _, item := range items {
			if problem := check(item); problem != "" {
				return problem
			}
		}

		return ""
	}
}

func unless(valid bool, format string, args ...any) string {
	if valid {
		return ""
	}

	return fmt.Sprintf(format, args...)
}

func whole(least, most float64) rule {
	return each(func(n float64) string {
		valid := n == math.Trunc(n) && least <= n && n <= most
		if most == math.MaxInt32 {
			return unless(valid, "give a whole number of at least %.0f", least)
		}

		return unless(valid, "give a whole number from %.0f to %.0f", least, most)
	})
}

func matching(pattern, wanted string) rule {
	valid := regexp.MustCompile(pattern)

	return each(func(text string) string { return unless(valid.MatchString(text), "%q is not %s", text, wanted) })
}

func checkPrice(text string) string {
	if strings.Contains(text, ",") {
		return fmt.Sprintf(wantPoint, text, "3.50")
	}

	return unless(decimal.MatchString(text), "%q is not an amount such as 3.50, without a currency", text)
}

func checkSize(text string) string {
	if strings.Contains(text, ",") {
		return fmt.Sprintf(wantPoint, text, "1.5GB")
	}

	_, err := crawl.ByteSize(text).Bytes()

	return unless(err == nil, "%v", err)
}

func checkAboveZero(n float64) string { return unless(n > 0, "give a number above 0") }

func checkDuration(text string) string {
	d, _ := time.ParseDuration(text)

	return unless(d >= time.Second, "%q is not a duration of at least 1s, such as 90s, 10m or 24h", text)
}

func checkProbeInterval(text string) string {
	d, _ := time.ParseDuration(text)

	return unless(time.Second <= d && d <= 24*time.Hour, "%q is not a duration from 1s to 24h, such as 30s or 10m", text)
}

// checkURL does not quote the URL, which may be a secret.
func checkURL(text string) string {
	u, err := url.Parse(strings.TrimSpace(text))

	return unless(err == nil && u.Host != "" && slices.Contains([]string{"http", "https"}, u.Scheme), wantURL)
}

func checkHeader(text string) string {
	name, _, _ := strings.Cut(text, ":")

	return unless(httpguts.ValidHeaderFieldName(strings.TrimSpace(name)), `give a name, or a name and a text such as "cf-mitigated: challenge"`)
}

func checkNetwork(text string) string {
	_, notAddress := netip.ParseAddr(text)
	_, notNetwork := netip.ParsePrefix(text)

	return unless(notAddress == nil || notNetwork == nil, "%q is not an address or a CIDR such as 203.0.113.0/24", text)
}

func checkRange(text string) string {
	first, last, isRange := strings.Cut(text, "-")
	valid := checkNetwork(strings.TrimSpace(first)) == "" && (!isRange || checkNetwork(strings.TrimSpace(last)) == "")

	return unless(valid, "%q is not an address, a CIDR, or a range such as 203.0.113.10-203.0.113.14", text)
}
