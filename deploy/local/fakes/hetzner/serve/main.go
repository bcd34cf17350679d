// The serve command runs the fake of Hetzner Cloud on loopback, for use with `fairlead server`.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"

	"example.com/fairlead/deploy/local/fakes/hetzner"
)

const usage = `Set the provider's endpoint to %[1]s/v1, and its token to %[2]q (or %[3]q).
The servers are proxies on loopback addresses. They reach only targets on this machine, and ignore their firewall.

  curl %[1]s/state                                              # resources, and requests by route
  curl %[1]s/sold-out -d location=fsn1 -d type=cx23             # add -d end=1 to end the stockout
  curl %[1]s/image -d name=debian-14                            # publish an image
  curl %[1]s/fault -d 'route=POST /servers' -d count=2 -d lose=1

A fault replaces the previous one; without a route, it applies to every request. Instead of lose=1, it can have
code=rate_limit_exceeded, action=resource_unavailable, late=20s, hidden=20s or slow=1m.
`

func main() {
	var o hetzner.Options
	port := flag.Int("port", 8099, "port on 127.0.0.1")
	flag.DurationVar(&o.Boot, "boot", 8*time.Second, "time that a server takes to boot")
	flag.DurationVar(&o.Detach, "detach", 3*time.Second, "time for which a deleted server keeps its address and firewall")
	flag.IntVar(&o.ServerLimit, "server-limit", 0, "the account's limit on servers; 0 for none")
	flag.IntVar(&o.AddressLimit, "address-limit", 0, "the account's limit on addresses; 0 for none")
	flag.IntVar(&o.RequestsPerHour, "requests-per-hour", 3600, "the project's rate limit; 0 for none")
	flag.Parse()
	if err := serve(o, *port); err != nil {
		fmt.Fprintln(os.Stderr, "Error:", err)
		os.Exit(1)
	}
}

func serve(o hetzner.Options, port int) error {
	listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		return err
	}
	cloud := hetzner.New(o)
	mux := http.NewServeMux()
	mux.Handle("/v1/", cloud)
	mux.HandleFunc("GET /state", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string]any{"resources": cloud.Resources(), "calls": cloud.Calls()})
	})
	mux.HandleFunc("POST /sold-out", func(_ http.ResponseWriter, r *http.Request) {
		cloud.SetSoldOut(r.FormValue("location"), r.FormValue("type"), r.FormValue("end") == "")
	})
	mux.HandleFunc("POST /image", func(_ http.ResponseWriter, r *http.Request) { cloud.AddImage(r.FormValue("name")) })
	mux.HandleFunc("POST /fault", func(w http.ResponseWriter, r *http.Request) {
		if err := inject(cloud, r); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
	})
	_, _ = fmt.Fprintf(os.Stdout, usage, "http://"+listener.Addr().String(), hetzner.Token, hetzner.ReadOnlyToken)
	return (&http.Server{Handler: http.MaxBytesHandler(mux, 1<<20), ReadHeaderTimeout: time.Minute}).Serve(listener)
}

func inject(cloud *hetzner.Cloud, r *http.Request) error {
	count, err := strconv.Atoi(r.FormValue("count"))
	if err != nil {
		return fmt.Errorf("count: %w", err)
	}
	f := hetzner.Fault{Code: r.FormValue("code"), ActionError: r.FormValue("action"), LoseReply: r.FormValue("lose") != ""}
	for name, into := range map[string]*time.Duration{"late": &f.Late, "hidden": &f.Hidden, "slow": &f.Slow} {
		if text := r.FormValue(name); text != "" {
			if *into, err = time.ParseDuration(text); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	cloud.Inject(r.FormValue("route"), count, f)
	return nil
}
