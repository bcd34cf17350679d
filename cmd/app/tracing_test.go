package app

import (
	"strings"
	"testing"
)

func TestTracingIsEnabledByEnvironment(t *testing.T) {
	for env, want := range map[string]bool{
		"":                        false,
		"SERVICE_NAME=fairlead":   false,
		"TRACES_EXPORTER=console": true,
		"EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:1":                      true,
		"EXPORTER_OTLP_TRACES_ENDPOINT=http://127.0.0.1:1":               true,
		"EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:1 TRACES_EXPORTER=none": false,
		"TRACES_EXPORTER=console SDK_DISABLED=True":                      false,
	} {
		t.Run(env, func(t *testing.T) {
			const cleared = "TRACES_EXPORTER= SDK_DISABLED= EXPORTER_OTLP_ENDPOINT= EXPORTER_OTLP_TRACES_ENDPOINT= "
			for variable := range strings.FieldsSeq(cleared + env) {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv("OTEL_"+name, value)
			}
			if got := tracingEnabled(); got != want {
				t.Errorf("got %t, want %t", got, want)
			}
		})
	}
}
