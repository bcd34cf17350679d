package fileutil

import (
	"fmt"
	"log/slog"

	"golang.org/x/time/rate"
	"k8s.io/utils/clock"
)

// OpenCredential opens a file, and returns its Current method. Unlike Open, it uses no Store: the file must be valid at
// the start, and is never copied.
func OpenCredential[T any](kind, path string, parse func([]byte) (T, error)) (current func() T, err error) {
	f := &Reloaded[T]{Kind: kind, Path: path, Parse: parse, Log: slog.Default(), Clock: clock.RealClock{}}
	f.load(f.read())

	return f.Current, f.err
}

// Reparsing returns a function like f.Current for a file that names other files. It parses f once per ReloadInterval even
// if f itself is unchanged.
func Reparsing[T any](f *Reloaded[T]) (current func() T) {
	due := &rate.Sometimes{Interval: ReloadInterval}

	return func() T {
		f.mu.Lock()
		defer f.mu.Unlock()

		due.Do(func() {
			logged := fmt.Sprint(f.err)
			f.load(f.read())

			if f.err != nil && f.err.Error() != logged {
				f.Log.Error("the "+f.Kind+" is invalid; keeping the previous version", "error", f.err)
			}
		})

		return f.value
	}
}
