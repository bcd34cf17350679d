package isolate

import (
	"context"
	"io"
	"log"
	"os"
	"strings"
)

type redactKey struct{}

// ShowWarnings has this process repeat the warnings of Helm and kustomize, for the jobs that run with the returned
// context. They pass through redact, because Helm quotes values. The warnings of other jobs are discarded.
func ShowWarnings(ctx context.Context, redact func(string) string) context.Context {
	return context.WithValue(ctx, redactKey{}, redact)
}

// warnings holds what a job wrote to the standard logger and to os.Stderr.
type warnings struct{ Logged, Printed string }

func (w warnings) show(redact func(string) string) {
	for line := range strings.Lines(redact(w.Logged)) {
		log.Print(line)
	}

	_, _ = os.Stderr.WriteString(redact(w.Printed))
}

// captureWarnings collects warnings in a child until stop is called. The report of a crash still reaches the parent,
// because the runtime does not use os.Stderr.
func captureWarnings() (stop func() warnings) {
	var logged strings.Builder

	reader, writer, _ := os.Pipe() // nil files only lose the warnings
	os.Stderr = writer
	printed := make(chan []byte)

	log.SetFlags(0)
	log.SetOutput(&logged)

	go func() {
		text, _ := io.ReadAll(reader)
		_ = reader.Close()

		printed <- text
	}()

	return func() warnings {
		log.SetOutput(io.Discard)

		_ = writer.Close()

		return warnings{logged.String(), string(<-printed)}
	}
}
