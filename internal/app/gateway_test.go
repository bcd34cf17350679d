package app

import (
	"testing"
	"time"

	"github.com/spf13/pflag"
)

func TestOnlyAnExplicitGatewayWaitCapsEveryWait(t *testing.T) {
	type waits struct{ unservable, servable time.Duration }

	for flag, want := range map[string]waits{
		"--gateway-grace=1m": {10 * time.Second, 2 * time.Minute},
		"--gateway-wait=10s": {10 * time.Second, 10 * time.Second},
		"--gateway-wait=5m":  {5 * time.Minute, 5 * time.Minute},
	} {
		flags := pflag.NewFlagSet("gateway", pflag.ContinueOnError)
		g := NewGateway(flags)

		if err := flags.Parse([]string{flag}); err != nil {
			t.Fatal(err)
		}

		if got := (waits{g.options.Wait, g.turnWait()}); got != want {
			t.Errorf("%s: waits = %+v, want %+v", flag, got, want)
		}
	}
}
