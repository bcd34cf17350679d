package harness

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"time"
)

// This file provides seeded random streams, so that a chaos run can be repeated.

// Dice is a deterministic random stream, identified by a seed and a path. The path is any list of values that
// names the stream, such as ("script", 12). Streams are independent, so drawing from one never affects another.
type Dice struct {
	key string
	n   int
}

// NewDice returns the stream for a seed and a path.
func NewDice(seed uint64, path ...any) *Dice {
	return &Dice{key: fmt.Sprint(append([]any{seed}, path...)...)}
}

// Next returns a random 64-bit number.
func (d *Dice) Next() uint64 {
	d.n++
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%d", d.key, d.n))
	return binary.BigEndian.Uint64(sum[:8])
}

// Below returns a number in [0, n).
func (d *Dice) Below(n int) int {
	return int(d.Next() % uint64(n)) // #nosec G115 -- less than n
}

// Chance returns true with the given probability in percent.
func (d *Dice) Chance(percent int) bool { return d.Below(100) < percent }

// Between returns a duration in [least, most], in steps of a millisecond.
func (d *Dice) Between(least, most time.Duration) time.Duration {
	const step = time.Millisecond
	return least + time.Duration(d.Below(int((most-least)/step)+1))*step
}

// Side returns an index in [0, n), with a probability proportional to its weight.
func (d *Dice) Side(n int, weight func(i int) int) int {
	sum := 0
	for i := range n {
		sum += weight(i)
	}
	drawn := d.Below(sum)
	for i := range n {
		if drawn -= weight(i); drawn < 0 {
			return i
		}
	}
	panic("dice without sides")
}
