package main

import "example.com/fairlead/bench/internal/harness"

// weighted is a choice and its relative probability.
type weighted[T any] struct {
	weight int
	value  T
}

func draw[T any](d *harness.Dice, choices []weighted[T]) T {
	return choices[d.Side(len(choices), func(i int) int { return choices[i].weight })].value
}
