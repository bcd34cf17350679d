package main

import "example.com/fairlead/bench/internal/harness/dice"

// weighted is a choice and its relative probability.
type weighted[T any] struct {
	weight int
	value  T
}

func draw[T any](d *dice.Dice, choices []weighted[T]) T {
	return choices[d.Side(len(choices), func(i int) int { return choices[i].weight })].value
}
