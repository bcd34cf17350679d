package proxy

import (
	"testing"
	"time"

	"example.com/fairlead/temporal/wire"
)

func TestAResetToAFailedCreationDelaysNoDeletionByADay(t *testing.T) {
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	failed := wire.Entry{Provider: "blue", Name: "proxy-a", Incarnation: 1, AttemptUntil: at.Add(quietWindow)}
	s := State{Version: Version, Ledger: []Record{{Entry: failed}}}

	s.mergeEntry(wire.Entry{Provider: "blue", Name: "proxy-a", Incarnation: 4}, at)

	if got, want := s.Ledger[0].AttemptUntil, lostAttemptEnds(at); !got.Equal(want) {
		t.Errorf("a Create may run until %s, want %s", got, want)
	}
}
