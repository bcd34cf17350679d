package crawl

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"

	"example.com/fairlead/internal/proxies/gateway"
)

// rig owns the servers and files of one crawl. Crawls run outside their sub-benchmark's goroutine, so a failure to
// set one up panics.
type rig struct {
	dir   string
	stops []func()
}

// run calls serve in the background. Closing the rig cancels the context, and waits for serve to return.
func (r *rig) run(serve func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		serve(ctx)
	}()
	r.stops = append(r.stops, func() {
		cancel()
		<-done
	})
}

// close stops the servers in reverse order, so that a gateway can still release its leases.
func (r *rig) close() {
	for _, stop := range slices.Backward(r.stops) {
		stop()
	}
	check(os.RemoveAll(r.dir))
}

func (r *rig) writeFile(name, text string) string {
	path := filepath.Join(r.dir, name)
	check(os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (r *rig) newCA(name string) (ca *gateway.Authority, certFile string) {
	base := filepath.Join(r.dir, name)
	check(gateway.EnsureAuthority(base+".crt", base+".key"))
	return must(gateway.LoadAuthority(base+".crt", base+".key")), base + ".crt"
}

func listen(ip net.IP) *net.TCPListener {
	return must(net.ListenTCP("tcp", &net.TCPAddr{IP: ip}))
}

func loopback() net.IP { return net.IPv4(127, 0, 0, 1) }

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
