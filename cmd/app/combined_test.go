package app

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestCombinedRejectsInvalidFlagsBeforeRunning(t *testing.T) {
	if err := NewCombined(pflag.NewFlagSet("dev", pflag.ContinueOnError)).Check(); err != nil {
		t.Fatalf("the defaults are rejected: %v", err)
	}
	for flag, value := range map[string]string{"--cooldown": "0", "--kill-budget": "-1", "--notify": "https://hooks.test"} {
		flags := pflag.NewFlagSet("dev", pflag.ContinueOnError)
		c := NewCombined(flags)
		if err := flags.Parse([]string{flag + "=" + value}); err != nil {
			t.Fatal(err)
		}
		if err := c.Check(); err == nil || !strings.Contains(err.Error(), flag) {
			t.Errorf("%s=%s: got %v, want an error that names the flag", flag, value, err)
		}
	}
}
