package fileutil

import (
	"errors"
	"fmt"
	"math"
)

// This file applies one limit to several texts, for a caller that retains what it decodes.

// AnyLength is the argument of BudgetBeyond that charges only what aliases and nesting add to a text.
const AnyLength = math.MaxInt

// YAMLBudget is what is left of a YAMLLimit. It is not safe for concurrent use.
type YAMLBudget struct {
	limit YAMLLimit
	used  yamlSize
	// free is the argument of BudgetBeyond.
	free int
}

// Budget returns a budget of which nothing is used.
func (l YAMLLimit) Budget() *YAMLBudget { return l.BudgetBeyond(0) }

// BudgetBeyond returns a budget for texts that are independent of each other, such as the files of a repository. The
// first `free` bytes of each text, and as many values, are not charged. Any number of ordinary texts therefore fit, also
// after others have used up the budget. What aliases add beyond a text's length is always charged.
func (l YAMLLimit) BudgetBeyond(free int) *YAMLBudget { return &YAMLBudget{limit: l, free: free} }

// Read is YAMLLimit.Read followed by Charge.
func (b *YAMLBudget) Read(data []byte) CheckedYAML { return b.Charge(b.limit.Read(data)) }

// Charge returns the text, refused if it does not fit into what is left. A refused text uses nothing.
func (b *YAMLBudget) Charge(text CheckedYAML) CheckedYAML {
	free := min(len(text.data), b.free)

	used := b.used
	used.bytes += max(text.size.bytes-free, 0)
	used.values += max(text.size.values-free, 0)

	if err := b.limit.checkSize(used); err != nil {
		return CheckedYAML{Err: together(err)}
	}

	b.used = used

	return text
}

// CheckAll returns an error that wraps ErrYAMLLimit if the texts together exceed the limit, with the index of the text
// that does not fit. It ignores syntax errors.
func (l YAMLLimit) CheckAll(texts [][]byte) (index int, _ error) {
	// Count all texts first, because the syntax tree of one that fits may take hundreds of megabytes.
	var counted yamlSize

	for i, text := range texts {
		values := countValues(text, l.values)
		counted.values += values

		if err := l.checkSize(counted); err != nil && values > l.values {
			return i, err
		} else if err != nil {
			return i, together(err)
		}
	}

	budget := l.Budget()

	for i, text := range texts {
		if err := budget.Read(text).Err; errors.Is(err, ErrYAMLLimit) {
			return i, err
		}
	}

	return 0, nil
}

func together(err error) error {
	return fmt.Errorf("%w, together with the YAML that was read before it", err)
}
