package app

import (
	"context"

	"github.com/spf13/pflag"

	"example.com/fairlead/internal/proxies/traffic"
)

func addAccessLogFlag(f *pflag.FlagSet, path *string) {
	f.StringVar(path, "access-log", "", "`file` to append a JSON line to for each use of a proxy, or - for standard output")
}

// closingAfter wraps serve so that log, which may be nil, is closed when serve returns.
func closingAfter(serve anyReplica, log *traffic.AccessLog) anyReplica {
	return func(ctx context.Context) error {
		defer log.Close()
		return serve(ctx)
	}
}
