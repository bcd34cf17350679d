package harness_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/bench/internal/harness"
)

// drawn returns a sample of every kind of draw.
func drawn(d *harness.Dice) []any {
	var all []any
	for range 20 {
		all = append(all, d.Next(), d.Below(7), d.Chance(50), d.Between(time.Second, time.Minute))
	}
	return all
}

func TestSameSeedAndPathRepeat(t *testing.T) {
	first := drawn(harness.NewDice(7, "a", 1))
	if diff := cmp.Diff(first, drawn(harness.NewDice(7, "a", 1))); diff != "" {
		t.Errorf("the same seed and path draw something else (-first +second):\n%s", diff)
	}

	for _, other := range []*harness.Dice{harness.NewDice(8, "a", 1), harness.NewDice(7, "b", 1), harness.NewDice(7, "a", 2)} {
		if cmp.Equal(first, drawn(other)) {
			t.Error("another seed or path draws the same")
		}
	}
}

func TestDrawsAreWithinBounds(t *testing.T) {
	d := harness.NewDice(1)
	seen := map[time.Duration]bool{}
	for range 1000 {
		got := d.Between(2*time.Millisecond, 4*time.Millisecond)
		seen[got] = true
		if got < 2*time.Millisecond || got > 4*time.Millisecond {
			t.Fatalf("between 2 ms and 4 ms it drew %s", got)
		}
		if d.Chance(0) || !d.Chance(100) {
			t.Fatal("Chance(0) was true or Chance(100) was false")
		}
	}
	if len(seen) != 3 {
		t.Errorf("of 2, 3 and 4 ms it drew only %v", seen)
	}
}

func TestSideFollowsTheWeights(t *testing.T) {
	d := harness.NewDice(1)
	weights := []int{1, 0, 3}
	var counts [3]int
	for range 4000 {
		counts[d.Side(len(weights), func(i int) int { return weights[i] })]++
	}
	if counts[1] != 0 || counts[0] < 800 || counts[0] > 1200 {
		t.Errorf("of 4000 draws with weights %v the sides came up %v times", weights, counts)
	}
}
