// Fairlead manages crawler egress proxies and cluster add-ons. See README.md.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"example.com/fairlead/cmd"
)

// version is set by the linker.
var version = "dev"

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second Ctrl-C exits immediately
	os.Exit(cmd.Run(ctx, version))
}
