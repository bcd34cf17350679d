package eventually_test

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// failing is a testing.TB that records its failure message.
type failing struct {
	testing.TB
	message string
}

func (*failing) Helper() {}

func (f *failing) Fatalf(format string, args ...any) {
	f.message = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

// failureOf runs wait, and returns its failure message or "".
func failureOf(wait func(testing.TB)) string {
	f, ended := &failing{}, make(chan struct{})
	go func() {
		defer close(ended)
		wait(f)
	}()
	<-ended
	return f.message
}

func TestUntilPollsUntilTrue(t *testing.T) {
	polls := 0
	third := func() bool { polls++; return polls == 3 }
	if message := failureOf(func(tb testing.TB) { eventually.Until(tb, "the third poll", third) }); message != "" || polls != 3 {
		t.Errorf("failed after %d polls: %q", polls, message)
	}
}

func TestTimeoutFailsTheTest(t *testing.T) {
	const within = time.Millisecond
	for want, wait := range map[string]func(testing.TB){
		"not within 1ms: peace": func(tb testing.TB) {
			eventually.Within(tb, "peace", within, func() bool { return false })
		},
		"not within 1ms: peace; last seen: war": func(tb testing.TB) {
			eventually.Sees(tb, "peace", within, func() (bool, string) { return false, "war" })
		},
	} {
		if message := failureOf(wait); message != want {
			t.Errorf("got failure %q, want %q", message, want)
		}
	}
}
