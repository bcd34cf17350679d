package server

import (
	"crypto/tls"
	"fmt"
	"strings"
	"testing"

	"example.com/fairlead/deploy/local"
)

func TestAnOpenTemporalIsReported(t *testing.T) {
	for _, tt := range []struct {
		name    string
		options local.Options
		tls     *tls.Config
		want    string
	}{
		{name: "private", tls: &tls.Config{}, want: "[]"},
		{name: "external", options: local.Options{TemporalAddress: "temporal.test:7233"}, want: "[]"},
		{name: "the CLI", want: "install temporal-devserver"},
		{name: "the UI", options: local.Options{Ports: local.Ports{TemporalUI: 8233}}, tls: &tls.Config{}, want: "omit --temporal-ui-port"},
	} {
		var o serverOptions
		o.Options = tt.options

		if got := fmt.Sprint(o.temporalExposure(&local.Stack{TemporalTLS: tt.tls})); !strings.Contains(got, tt.want) {
			t.Errorf("%s: rows = %s, want %q", tt.name, got, tt.want)
		}
	}
}
