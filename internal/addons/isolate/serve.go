package isolate

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"runtime/debug"
)

// maxStack is a child's stack limit in bytes. It is far above what Helm's 1,000 levels of includes need, and low
// enough that infinite recursion reaches it before the memory limit.
const maxStack = 32 << 20

// jobs holds the child's side of each job, by name. It is filled while packages are initialized.
var jobs = map[string]func(request frame, ask func(frame) frame) frame{}

// Register makes a job known to Serve. Call it in the declaration of a package-level variable.
func Register[In, Out, Q, A any](j Job[In, Out, Q, A]) Job[In, Out, Q, A] {
	jobs[j.Name] = func(request frame, parent func(frame) frame) frame {
		known := memo{}

		ask := func(q Q) (A, error) {
			question := encode(nil, q, nil)
			question.Cheap = j.Cheap != nil && j.Cheap(q)

			if j.Chart {
				return decode[A](j.Classes, parent(question))
			}

			// kustomize asks about the same paths many times.
			return decode[A](j.Classes, known.answer(question, parent))
		}

		return handler(j.Classes, func(in In) (Out, error) { return j.Run(context.Background(), in, ask) })(request)
	}

	return j
}

// Serve runs the jobs that the parent sends to in. It returns when that is closed, even during a job.
// It changes global state, so the process must do nothing else.
func Serve(in io.Reader, out io.Writer) error {
	decoder := gob.NewDecoder(in)
	encoder := gob.NewEncoder(out)
	answers := make(chan frame, 1)

	// Helm and kustomize print warnings, which must not get between the frames.
	if out == os.Stdout {
		os.Stdout, _ = os.OpenFile(os.DevNull, os.O_WRONLY, 0) // a nil file discards them too
	}

	log.SetOutput(io.Discard)
	debug.SetMaxStack(maxStack)

	// A write fails only if the parent has exited, and then so does the next read.
	ask := func(question frame) frame {
		_ = encoder.Encode(question)
		return <-answers
	}

	for {
		var f frame

		switch err := decoder.Decode(&f); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("read from the parent process: %w", err)
		case f.Job == "":
			answers <- f
		default:
			go func() { _ = encoder.Encode(runJob(f, ask)) }()
		}
	}
}

func runJob(request frame, ask func(frame) frame) (reply frame) {
	if request.WantWarnings {
		stop := captureWarnings()
		defer func() { reply.Warnings = stop() }()
	}

	guarded, stopGuard := context.WithCancel(context.Background())
	defer stopGuard()

	go guardContainer(guarded, request.Ceiling)

	debug.SetMemoryLimit(request.HeapLimit)

	reply = jobs[request.Job](request, ask)
	reply.Done = true

	return reply
}
