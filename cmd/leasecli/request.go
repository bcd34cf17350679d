package leasecli

import (
	"time"

	"github.com/spf13/pflag"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

const (
	flagTTL  = "ttl"
	flagWait = "wait"
)

// checkRequest validates --ttl and --wait.
func checkRequest(r *client.Request) error {
	if err := wholeSeconds(flagTTL, r.TTL, time.Second); err != nil {
		return err
	}
	return wholeSeconds(flagWait, r.Wait, 0)
}

// addRequestFlags registers the flags of a lease request. wait is the default of --wait.
func addRequestFlags(f *pflag.FlagSet, r *client.Request, wait time.Duration) {
	cli.AddSelectorFlag(f, &r.Selector)
	f.StringSliceVar(&r.Pools, "pools", nil, "`pools` in order of preference, such as own,vendor")
	f.StringVar(&r.Target, "target", "", "`host` to crawl; cooldowns and budgets apply per target")
	f.DurationVar(&r.TTL, flagTTL, 5*time.Minute, "`duration` of the lease")
	f.DurationVar(&r.Wait, flagWait, wait, "maximum `duration` to wait for a free proxy")
	f.StringVar(&r.Session, "session", "", "sticky session `name`; leases of one session use the same proxy")
	f.StringVar((*string)(&r.Strategy), "strategy", "", "selection `strategy`: rotate uses the proxies in turn, per target (default: fewest leases, then lowest latency)")
	f.StringSliceVar(&r.Schemes, "schemes", nil, "acceptable proxy `schemes`: http, https, socks5 (default: all)")
	f.BoolVar(&r.Exclusive, "exclusive", false, "do not share the proxy with other leases")
	f.IntVar(&r.Priority, "priority", 0, "`priority` while waiting, from 0 to 9; higher is served first")
}
